// Alert sink for syslog (RFC 5424), which acknowledges nothing. Over TCP or TLS (RFC 6587 and 5425, octet counting) a
// refused connection is retried; over UDP (RFC 5426) a loss goes unnoticed.

import {
  AgentError,
  type Alert,
  type Connection,
  type Context,
  defineAlertSink,
  type Notice,
  Secret,
  type Static,
  type TlsOptions,
  Type,
} from "systole/sdk";
import { TRUST_PARAMETERS, trustOf } from "./shared/trust.ts";

/** Codes of RFC 5424, table 1. */
const FACILITIES: Readonly<Record<string, number>> = {
  user: 1,
  daemon: 3,
  ...Object.fromEntries([0, 1, 2, 3, 4, 5, 6, 7].map((number) => [`local${number}`, 16 + number])),
};
/** Codes of RFC 5424, table 2. */
const CRITICAL = 2;
const ERROR = 3;
const WARNING = 4;
const NOTICE = 5;
const INFORMATIONAL = 6;
/** The largest sequenceId (RFC 5424, 7.3.1). */
const MAXIMUM_SEQUENCE = 2_147_483_647;
/** `send` is asynchronous, so the socket stays open for this long. */
const DATAGRAM_MS = 20;
/** The time that a server gets to refuse a connection, on top of the time that connecting took. */
const REFUSAL_MS = 250;
/** For this long after a server has kept a connection open, messages do not wait. A burst would overflow the queue. */
const ADMISSION_MS = 2_000;
const NOT_LOOPBACK = "^(?!(localhost|127(\\.\\d+){3}|::1)$)";
const BYTE_ORDER_MARK = "\ufeff";

const parameters = Type.Object({
  address: Type.String({ description: "Address of the server; an IP address for udp", minLength: 1 }),
  port: Type.Integer({
    description: "Port of the server; usually 601 for tcp, 6514 for tls, 514 for udp",
    minimum: 1,
    maximum: 65_535,
  }),
  transport: Type.Enum(["tcp", "tls", "udp"], {
    description: "Protocol; required in a new alert, except on loopback. udp does not detect lost messages",
    default: "tcp",
  }),
  facility: Type.Enum(Object.keys(FACILITIES), { description: "Facility of the messages", default: "daemon" }),
  ...TRUST_PARAMETERS,
  cert: Type.Optional(Type.String({ description: "Client certificate in PEM, with its chain; for tls" })),
  key: Type.Optional(Secret("Private key of the client certificate, in PEM")),
});

const permissions = { net: ["{address}:{port}/tcp", "{address}:{port}/udp", "0.0.0.0:0/udp", "[::]:0/udp"] } as const;

type SyslogContext = Context<Static<typeof parameters>, typeof permissions>;

/** When the server last kept a connection open, by recipient. */
const admissions = new Map<string, { readonly settings: string; readonly atMs: number }>();

/**
 * Escapes control characters. A server may store a message as it is, and its readers print it on a terminal (RFC 5424,
 * 8.2).
 */
function escapedLine(text: string): string {
  return text
    .replace(/\s+/g, " ")
    .replace(
      /[\p{Cc}\p{Bidi_Control}]/gu,
      (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
    );
}

function severityOf(alert: Alert | Notice): number {
  if (alert.kind === "heartbeat") return INFORMATIONAL;
  if (alert.kind === "problem") {
    if (alert.state === "resolved") return NOTICE;
    return alert.severity === "critical" ? CRITICAL : WARNING;
  }
  if (alert.planned) return NOTICE;
  if (alert.kind === "fencing") return alert.ok ? WARNING : ERROR;
  if (alert.kind === "node") return alert.state === "lost" ? WARNING : NOTICE;
  if (alert.kind === "resource") return alert.ok ? NOTICE : WARNING;
  return alert.kind === "dropped" ? WARNING : NOTICE;
}

/**
 * `<29>1 2026-01-04T15:07:09.042Z node1 systole - node [meta sequenceId="7"] shop: node2 is a member of the cluster`
 */
function messageOf(alert: Alert | Notice, facility: string): Uint8Array {
  const priority = (FACILITIES[facility] ?? 0) * 8 + severityOf(alert);
  const time = new Date(alert.epochMs).toISOString();
  const sequence = ((alert.sequence - 1) % MAXIMUM_SEQUENCE) + 1;
  const subject = alert.kind === "problem" ? `${alert.state} ${alert.key}: ` : "";
  const text = escapedLine(`${alert.cluster === undefined ? "" : `${alert.cluster}: `}${subject}${alert.text}`);
  const mark = /^[\x20-\x7e]*$/.test(text) ? "" : BYTE_ORDER_MARK;
  const header = `<${priority}>1 ${time} ${alert.sender} systole - ${alert.kind} [meta sequenceId="${sequence}"]`;
  return new TextEncoder().encode(`${header} ${mark}${text}`);
}

function tlsOptionsOf(params: Static<typeof parameters>): TlsOptions | undefined {
  const { transport, cert, key } = params;
  if (cert === undefined && key === undefined) return transport === "tls" ? trustOf(params) : undefined;
  if (cert !== undefined && key !== undefined && transport === "tls") return { ...trustOf(params), cert, key };
  throw new AgentError("not-configured", "A client certificate needs cert, key and transport=tls.");
}

/** Resolves when the server ends the connection, and rejects when it breaks it. */
async function untilClosed(socket: Connection): Promise<"closed"> {
  while ((await socket.read()) !== undefined);
  return "closed";
}

/**
 * A server refuses a client by closing the connection. With TLS 1.3, that comes after the client has finished its
 * handshake. So the message waits for a refusal: a close that follows it could also mean that it was read.
 */
async function sendStream(message: Uint8Array, tls: TlsOptions | undefined, ctx: SyslogContext): Promise<void> {
  const { params, resource, tcp, sleep } = ctx;
  const { address: host, port } = params;
  const startMs = performance.now();
  const socket = await tcp.connect({ host, port, ...(tls && { tls }) });
  const waitMs = REFUSAL_MS + Math.round(performance.now() - startMs);
  const closed = untilClosed(socket);
  // A failed write is reported instead.
  closed.catch(() => undefined);

  const settings = JSON.stringify(params);
  const last = admissions.get(resource);
  const isAdmitted = last?.settings === settings && startMs - last.atMs < ADMISSION_MS;
  admissions.delete(resource);
  if (!isAdmitted && (await Promise.race([closed, sleep(waitMs)])) === "closed") {
    const reason = `${host}:${port} closed the connection at once. Check that it admits this node, and whether it needs TLS or a client certificate.`;
    throw new AgentError("generic", reason);
  }
  const atMs = isAdmitted ? last.atMs : performance.now();

  const count = new TextEncoder().encode(`${message.length} `);
  await socket.write(new Uint8Array([...count, ...message]));
  await socket.end();
  await Promise.race([closed, sleep(waitMs)]);
  await socket.close();
  admissions.set(resource, { settings, atMs });
}

async function sendDatagram(message: Uint8Array, { params, udp, sleep }: SyslogContext): Promise<void> {
  const { address, port } = params;
  if (!/^[\d.]+$|:/.test(address))
    throw new AgentError("not-configured", `${address} is not an IP address, which transport udp needs.`);
  const socket = await udp.bind({ address: address.includes(":") ? "::" : "0.0.0.0", port: 0 }, () => undefined);
  socket.send(message, address, port);
  await sleep(DATAGRAM_MS);
  await socket.close();
}

async function send(alert: Alert | Notice, ctx: SyslogContext): Promise<void> {
  const tls = tlsOptionsOf(ctx.params);
  const message = messageOf(alert, ctx.params.facility);
  await (ctx.params.transport === "udp" ? sendDatagram(message, ctx) : sendStream(message, tls, ctx));
}

export default defineAlertSink({
  name: "syslog",
  summary: "Writes each alert to a syslog server (RFC 5424)",
  parameters,
  unsafe: [
    {
      when: { address: NOT_LOOPBACK, transport: false },
      reason:
        "By default, alerts cross the network unencrypted. Set transport=tls, or accept the risk with transport=tcp or transport=udp.",
    },
  ],
  permissions,
  timeouts: { deliver: "10s", notify: "10s" },
  unconfirmed: true,
  deliver: send,
  notify: send,
});
