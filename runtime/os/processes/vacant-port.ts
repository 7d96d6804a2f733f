// Asks the kernel whether a TCP port has no listener. Reading /proc/net/tcp instead walks the hash table of all
// connections, which takes milliseconds even if it is empty.
//
// Sources: sock_diag(7), netlink(7).

import { openNetlinkSocket, systemCalls } from "../watch/descriptors.ts";

const NETLINK_SOCK_DIAG = 4;
const SOCK_DIAG_BY_FAMILY = 20;
const NLM_F_REQUEST_DUMP = 0x301;
const NLMSG_DONE = 3;
const AF_INET = 2;
const AF_INET6 = 10;
const IPPROTO_TCP = 6;
const TCP_LISTEN = 10;
/** struct nlmsghdr, and with struct inet_diag_req_v2. */
const HEADER_BYTES = 16;
const REQUEST_BYTES = 72;
const STATES_OFFSET = 20;
const PORT_OFFSET = 24;

function isVacantIn(family: number, port: number): boolean {
  const calls = systemCalls();
  const socket = openNetlinkSocket(NETLINK_SOCK_DIAG);
  if (socket < 0) return false;

  const message = new Uint8Array(REQUEST_BYTES);
  const halves = new Uint16Array(message.buffer);
  const words = new Uint32Array(message.buffer);
  // The header has the length, the type and the flags. The request asks for the listening TCP sockets of this port.
  words[0] = message.length;
  halves.set([SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST_DUMP], 2);
  message.set([family, IPPROTO_TCP], HEADER_BYTES);
  words[STATES_OFFSET / 4] = 1 << TCP_LISTEN;
  new DataView(message.buffer).setUint16(PORT_OFFSET, port);

  // The answer is queued during the send. An empty list begins with its end, which carries an error number.
  const isAnswered =
    calls.send(socket, message, message.length, 0) > 0 && calls.receive(socket, message, message.length, 0) > 0;
  calls.close(socket);
  return isAnswered && halves[2] === NLMSG_DONE && words[HEADER_BYTES / 4] === 0;
}

/** For all addresses. False also if the kernel cannot tell. */
export function isVacantPort(port: number): boolean {
  return isVacantIn(AF_INET, port) && isVacantIn(AF_INET6, port);
}
