// Asks the kernel whether a TCP port has no listener. Reading /proc/net/tcp instead walks the hash table of all
// connections, which takes milliseconds even if it is empty.
//
// Source: sock_diag(7).

import { tryOrUndefined } from "../best-effort.ts";
import { AF_INET, AF_INET6 } from "../network/ip.ts";
import { encodeNumber, FLAG, message, PROTOCOL, request } from "../network/netlink.ts";

const SOCK_DIAG_BY_FAMILY = 20;
const IPPROTO_TCP = 6;
const TCP_LISTEN = 10;
/** struct inet_diag_req_v2. */
const REQUEST_BYTES = 56;

function isVacantIn(family: number, port: number): boolean {
  const start = [Buffer.from([family, IPPROTO_TCP, 0, 0]), encodeNumber(1 << TCP_LISTEN)];
  const body = Buffer.concat([...start, Buffer.from([port >> 8, port & 0xff])], REQUEST_BYTES);
  const listeners = tryOrUndefined(() =>
    request(PROTOCOL.socketDiagnosis, message(SOCK_DIAG_BY_FAMILY, FLAG.dump, body)),
  );
  return listeners?.length === 0;
}

/** For all addresses. False also if the kernel cannot tell. */
export function isVacantPort(port: number): boolean {
  return isVacantIn(AF_INET, port) && isVacantIn(AF_INET6, port);
}
