// Snippets for node:tls, and for TLS in node:https.

import { constants } from "node:crypto";
import { once } from "node:events";
import https from "node:https";
import net from "node:net";
import { text } from "node:stream/consumers";
import tls, { type ConnectionOptions, type TLSSocket } from "node:tls";
import { failureOf, pick, type Snippets, unsupported, type World, withoutUndefined } from "./snippet.ts";

async function connect(world: World, options: ConnectionOptions = {}): Promise<TLSSocket> {
  const socket = tls.connect({ host: "127.0.0.1", port: world.tlsPort, ca: world.ca, ...options });
  await once(socket, "secureConnect");
  return socket;
}

async function inspect(
  world: World,
  options: ConnectionOptions,
  read: (socket: TLSSocket) => unknown,
): Promise<unknown> {
  const socket = await connect(world, options);
  try {
    return read(socket);
  } finally {
    socket.destroy();
  }
}

/** The session as the server describes it. */
async function seen(world: World, options: ConnectionOptions, path = "/"): Promise<unknown> {
  const socket = await connect(world, options);
  socket.write(`GET ${path} HTTP/1.0\r\n\r\n`);
  return (await text(socket)).split("\r\n\r\n")[1];
}

function get(world: World, options: https.RequestOptions): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const target = { host: "127.0.0.1", port: world.tlsPort, ca: world.ca, agent: false, ...options };
    https.get(target, (response) => resolve(text(response))).on("error", reject);
  });
}

const failure = (world: World, options: ConnectionOptions) => failureOf(() => inspect(world, options, () => 0));
const refusal = (options: object) => unsupported((world) => connect(world, options));
const verdict = (socket: TLSSocket) => pick(socket, "authorized", "authorizationError", "encrypted", "servername");
const AES_128 = "ECDHE-RSA-AES128-SHA";

export const TLS: Snippets = {
  "connect: host port ca": (world) => Promise.all([seen(world, {}), failure(world, { ca: world.client.cert })]),
  "connect: minVersion": (world) => failure(world, { port: world.tls12Port, minVersion: "TLSv1.3" }),
  "connect: maxVersion": (world) => seen(world, { maxVersion: "TLSv1.2" }),
  "connect: secureProtocol": (world) => seen(world, { secureProtocol: "TLSv1_2_method" }),
  "connect: ciphers": (world) =>
    Promise.all([
      seen(world, { ciphers: "TLS_CHACHA20_POLY1305_SHA256" }),
      seen(world, { port: world.tls12Port, ciphers: `${AES_128}:!RC4` }),
      failure(world, { ciphers: "NONSENSE" }),
    ]),
  "connect: ecdhCurve": (world) =>
    inspect(world, { port: world.tls12Port, ecdhCurve: "secp384r1" }, (socket) => socket.getEphemeralKeyInfo()),
  "connect: sigalgs": (world) => seen(world, { sigalgs: "rsa_pss_rsae_sha384" }, "/signatures"),
  "connect: minDHSize": (world) => seen(world, { minDHSize: 4_096 }),
  "connect: secureOptions": (world) =>
    seen(world, { secureOptions: constants.SSL_OP_NO_TLSv1 | constants.SSL_OP_NO_SSLv3 }),
  "connect: cert key passphrase": (world) => {
    const { cert, key, encryptedKey } = world.client;
    return Promise.all([
      seen(world, { cert: Buffer.from(cert), key }),
      seen(world, { cert, key: encryptedKey, passphrase: "open" }),
      seen(world, { cert, key: [{ pem: encryptedKey, passphrase: "open" }] }),
      failure(world, { cert, key: encryptedKey, passphrase: "wrong" }),
    ]);
  },
  "connect: servername": (world) =>
    Promise.all([
      inspect(world, { servername: "localhost" }, verdict),
      failure(world, { servername: "other.localhost" }),
    ]),
  "connect: rejectUnauthorized": (world) =>
    Promise.all(
      [{ ca: world.client.cert }, { servername: "other.localhost" }].map((options) =>
        inspect(world, { ...options, rejectUnauthorized: false }, verdict),
      ),
    ),
  "connect: checkServerIdentity": (world) => {
    const refuse = (name: string) => Object.assign(new Error("refused"), { code: `NOT_${name}` });
    return Promise.all([
      inspect(world, { servername: "other.localhost", checkServerIdentity: () => undefined }, verdict),
      failure(world, { ca: world.client.cert, checkServerIdentity: () => undefined }),
      failure(world, { checkServerIdentity: refuse }),
      inspect(world, { checkServerIdentity: refuse, rejectUnauthorized: false }, verdict),
    ]);
  },
  "connect: ALPNProtocols": (world) =>
    Promise.all(
      [["none", "own"], Buffer.from("\x04none\x08http/1.1"), undefined].map((ALPNProtocols) =>
        inspect(world, { ALPNProtocols }, (socket) => socket.alpnProtocol),
      ),
    ),
  "connect createSecureContext: secureContext": (world) =>
    seen(world, { secureContext: tls.createSecureContext({ ca: world.ca, maxVersion: "TLSv1.2" }) }),
  "connect: socket": (world) => seen(world, { socket: net.connect(world.tlsPort, "127.0.0.1"), maxVersion: "TLSv1.2" }),
  "connect: localAddress": (world) => seen(world, Object({ localAddress: "127.0.0.7" })),
  "connect: timeout": async (world) => {
    const socket = await connect(world, { timeout: 200 });
    await once(socket, "timeout");
    return socket.destroy().timeout;
  },
  "connect: path": (world) => failure(world, { path: world.socketPath, port: undefined }).then(Boolean),
  "connect: honorCipherOrder requestCert sessionIdContext sessionTimeout ticketKeys dhparam SNICallback (for servers)":
    (world) =>
      seen(world, {
        ...{ honorCipherOrder: true, requestCert: true, sessionIdContext: "a", sessionTimeout: 1 },
        ...{ ticketKeys: Buffer.alloc(48), dhparam: "auto", SNICallback: () => undefined },
      }),
  "connect: ALPNCallback (for servers)": (world) => seen(world, { ALPNCallback: () => undefined }),
  "connect: allowPartialTrustChain": refusal({ allowPartialTrustChain: true }),
  "connect: clientCertEngine": refusal({ clientCertEngine: "a" }),
  "connect: crl": refusal({ crl: "a" }),
  "connect: enableTrace": refusal({ enableTrace: true }),
  "connect: lookup": refusal({ lookup: () => undefined }),
  "connect: pfx": refusal({ pfx: "a" }),
  "connect: privateKeyEngine": refusal({ privateKeyEngine: "a" }),
  "connect: privateKeyIdentifier": refusal({ privateKeyIdentifier: "a" }),
  "connect: pskCallback": refusal({ pskCallback: () => null }),
  "connect: session": refusal({ session: Buffer.of(1) }),
  "connect: secureOptions (other bits)": refusal({ secureOptions: constants.SSL_OP_NO_TLSv1_3 }),
  "connect: secureProtocol (a range)": refusal({ secureProtocol: "TLS_method" }),
  "TLSSocket: isServer": unsupported(() => new tls.TLSSocket(new net.Socket(), { isServer: true })),
  "TLSSocket: server": unsupported(() => new tls.TLSSocket(new net.Socket(), { server: net.createServer() })),
  "TLSSocket: requestOCSP": refusal({ requestOCSP: true }),
  rootCertificates: unsupported(() => [...tls.rootCertificates]),

  "TLSSocket: authorized authorizationError encrypted alpnProtocol": (world) =>
    inspect(world, {}, (socket) => [verdict(socket), socket.alpnProtocol, socket.isSessionReused()]),
  "CipherNameAndProtocol: name standardName version": (world) =>
    inspect(world, { port: world.tls12Port, ciphers: AES_128 }, (socket) => [
      [socket.getProtocol(), socket.getCipher()],
      [socket.getFinished()?.length, socket.getPeerFinished()?.length],
    ]),
  "all fields of the certificates": (world) =>
    inspect(world, world.client, (socket) => {
      const { issuerCertificate: issuer, ...leaf } = socket.getPeerCertificate(true);
      const { issuerCertificate: last, ...root } = issuer;
      const own = [socket.getCertificate(), socket.getX509Certificate()?.fingerprint];
      return withoutUndefined([
        socket.getPeerCertificate(),
        leaf,
        root,
        last === issuer,
        own,
        socket.getPeerX509Certificate()?.fingerprint,
      ]);
    }),
  "getSession exportKeyingMaterial": unsupported((world) => inspect(world, {}, (socket) => socket.getSession())),
};

export const HTTPS: Snippets = {
  "request: ca minVersion maxVersion ciphers": (world) =>
    Promise.all([
      get(world, { maxVersion: "TLSv1.2", ciphers: AES_128 }),
      failureOf(() => get(world, { port: world.tls12Port, minVersion: "TLSv1.3" })).then((one) => one !== "no failure"),
    ]),
  "request Agent: cert key passphrase": (world) => {
    const { cert, encryptedKey: key } = world.client;
    return get(world, { agent: new https.Agent({ cert, key, passphrase: "open", secureProtocol: "TLSv1_2_method" }) });
  },
  "Agent: maxCachedSessions options": async (world) => {
    const agent = new https.Agent({ maxCachedSessions: 0 });
    return [await get(world, { agent }), agent.options.maxCachedSessions];
  },
  "request: servername rejectUnauthorized": (world) =>
    Promise.all([get(world, { servername: "localhost" }), get(world, { ca: undefined, rejectUnauthorized: false })]),
  "request: checkServerIdentity": unsupported((world) => get(world, { checkServerIdentity: () => undefined })),
  "request: ALPNProtocols": unsupported((world) => get(world, Object({ ALPNProtocols: ["h2"] }))),
  "tls of fetch with another protocol": unsupported(({ tlsPort }) =>
    fetch(`https://127.0.0.1:${tlsPort}`, Object({ tls: { alpn: ["h2"] } })),
  ),
  "the session of a response": async ({ tlsPort: port }) => {
    const request = https.get({ host: "127.0.0.1", port, rejectUnauthorized: false, agent: false });
    const [response] = await once(request, "response");
    const { socket } = response;
    const session = [socket.authorized, socket.authorizationError, socket.getProtocol(), socket.getCipher()];
    const certificate = socket.getPeerCertificate();
    await text(response);
    return [session, withoutUndefined(certificate)];
  },
};
