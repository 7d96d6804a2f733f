// Fuzzes the parsers of netlink messages and of the answers to a probe: each returns, or throws NetworkError.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseAddress } from "../../runtime/os/network/addresses.ts";
import { announcement, parseClaim } from "../../runtime/os/network/frames.ts";
import { addressOf, bytesOf } from "../../runtime/os/network/ip.ts";
import { parseLink } from "../../runtime/os/network/links.ts";
import { attribute, encodeNumber, message, NetworkError, parseReplies } from "../../runtime/os/network/netlink.ts";
import { parseRoute } from "../../runtime/os/network/routes.ts";
import { Random } from "../../runtime/sim/random.ts";
import { isInSubnet } from "../../sdk/network.ts";
import { runs } from "../runs.ts";

const text = (value: string) => Buffer.from(`${value}\0`);
const linkWith = (hardware: Buffer) =>
  Buffer.concat([
    Buffer.alloc(16),
    attribute(1, hardware),
    attribute(3, text("eth0")),
    attribute(18, attribute(1, text("veth")), attribute(4, text("bridge")), attribute(5, attribute(1, Buffer.of(3)))),
    attribute(26, attribute(10, attribute(2, encodeNumber(1)))),
    attribute(52, attribute(53, text("other"))),
  ]);
const LINK = linkWith(Buffer.from("020000000001", "hex"));
const ADDRESS = Buffer.concat([Buffer.of(10, 64, 0, 0), encodeNumber(2), attribute(1, bytesOf("2001:db8::1"))]);
const ROUTE = Buffer.concat([
  Buffer.of(2, 24, 0, 0, 254, 3, 0, 1),
  encodeNumber(0),
  attribute(1, bytesOf("192.0.2.0")),
]);
const ERROR = message(2, 0x200, encodeNumber(2 ** 32 - 22), Buffer.alloc(16), attribute(1, text("Invalid gateway")));
const FRAMES = ["192.0.2.1", "2001:db8::1"].map((address) => announcement(parseLink(LINK), address));

const PARSERS: readonly (readonly [Buffer, (bytes: Buffer) => unknown])[] = [
  [LINK, (bytes) => parseLink(bytes).isRouter()],
  [ADDRESS, parseAddress],
  [ROUTE, (bytes) => parseRoute(bytes, 2)],
  [Buffer.concat([message(16, 0, LINK), ERROR]), (bytes) => parseReplies(bytes).endings[0]],
  ...FRAMES.map(({ etherType, payload }) => [payload, (bytes: Buffer) => parseClaim(etherType, bytes, 6)] as const),
];

test("a damaged message is parsed or rejected", () => {
  const random = new Random(1);
  for (const [valid, parse] of PARSERS) {
    assert.ok(parse(valid));
    for (let run = 0; run < runs(20_000); run += 1) {
      const bytes = Buffer.from(valid.subarray(0, random.integer(0, 3 * valid.length)));
      for (let count = random.integer(0, 4); count > 0; count -= 1)
        bytes[random.integer(0, bytes.length)] = random.integer(0, random.integer(0, 1) === 0 ? 8 : 255);
      try {
        parse(bytes);
      } catch (error) {
        assert.ok(error instanceof NetworkError, `${bytes.toString("hex")}: ${error}`);
      }
    }
  }
});

test("an error has the kernel's words, and an interrupted dump is recognised", () => {
  const { endings, isInterrupted } = parseReplies(Buffer.concat([message(16, 0x10, LINK), ERROR]));
  assert.deepEqual(
    [endings[0]?.code, endings[0]?.message, isInterrupted],
    ["EINVAL", "Invalid gateway (EINVAL)", true],
  );
});

test("an announcement names the hardware address of Ethernet and of InfiniBand", () => {
  for (const hardware of [Buffer.alloc(6, 7), Buffer.alloc(20, 7)])
    for (const address of ["192.0.2.1", "2001:db8::1"]) {
      const { etherType, payload, to } = announcement(parseLink(linkWith(hardware)), address);
      assert.deepEqual([parseClaim(etherType, payload, to.length)], [{ address, hardware }]);
    }
});

test("an address survives its text, and leaves a subnet with the first bit that differs", () => {
  const random = new Random(2);
  for (let run = 0; run < runs(5_000); run += 1) {
    const bytes = Buffer.alloc(run % 2 === 0 ? 4 : 16).map(() =>
      random.integer(0, 3) === 0 ? random.integer(0, 255) : 0,
    );
    const [address = "", bit] = [addressOf(Buffer.from(bytes)), random.integer(0, 8 * bytes.length - 1)];
    assert.deepEqual(bytesOf(address), bytes);

    bytes[bit >> 3] ^= 0x80 >> (bit % 8);
    const contains = (prefix: number) => isInSubnet(addressOf(Buffer.from(bytes)) ?? "", { address, prefix });
    assert.deepEqual([contains(bit), contains(bit + 1)], [true, false], `${address} ${bit}`);
  }
});
