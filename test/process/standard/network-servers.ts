// The servers for the snippets of TLS, UDP and DNS. They listen on loopback until the end of the file's tests.

import { execFileSync } from "node:child_process";
import { createPrivateKey } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import { join } from "node:path";
import { TLSSocket } from "node:tls";
import { startDnsServer } from "./dns-server.ts";
import { listen, selfSigned } from "./sandboxed.ts";
import type { NetworkWorld } from "./snippets/snippet.ts";

/** A certificate for `localhost` and 127.0.0.1 that the authority `ca` in the directory has signed. */
function signed(directory: string): { readonly cert: string; readonly key: string } {
  const words = `req -x509 -newkey rsa:2048 -nodes -days 2 -CA ca.crt -CAkey ca.key -keyout leaf.key -out leaf.crt
    -subj /CN=leaf/OU=a/OU=b -addext subjectAltName=DNS:localhost,IP:127.0.0.1 -addext extendedKeyUsage=serverAuth`;
  execFileSync("openssl", words.split(/\s+/), { cwd: directory, stdio: "ignore" });
  const read = (name: string): string => readFileSync(join(directory, name), "utf8");
  return { cert: read("leaf.crt"), key: read("leaf.key") };
}

function describeSession({ socket, url }: IncomingMessage, response: ServerResponse): void {
  if (!(socket instanceof TLSSocket)) throw new Error("The request did not use TLS.");
  const text = JSON.stringify({
    protocol: socket.getProtocol(),
    cipher: socket.getCipher().name,
    client: socket.getPeerCertificate().subject?.CN,
    signatures: url === "/signatures" ? socket.getSharedSigalgs() : undefined,
    from: socket.remoteAddress,
  });
  response.end(text);
}

async function startUdpEcho(): Promise<number> {
  const socket = createSocket("udp4", (bytes, from) => socket.send(bytes, from.port, from.address));
  await once(socket.bind(0, "127.0.0.1").unref(), "listening");
  return socket.address().port;
}

/** `directory`: for the certificates. */
export async function startNetworkServers(directory: string): Promise<NetworkWorld> {
  const { cert: ca } = selfSigned(directory, "ca");
  const client = selfSigned(directory, "client");
  const encryption = { type: "pkcs8", format: "pem", cipher: "aes-128-cbc", passphrase: "open" } as const;
  const options = {
    ...signed(directory),
    requestCert: true,
    rejectUnauthorized: false,
    ALPNProtocols: ["own", "http/1.1"],
  };

  return {
    ca,
    client: { ...client, encryptedKey: String(createPrivateKey(client.key).export(encryption)) },
    tlsPort: await listen(createServer(options, describeSession)),
    tls12Port: await listen(createServer({ ...options, maxVersion: "TLSv1.2" }, describeSession)),
    udpPort: await startUdpEcho(),
    dnsPort: (await startDnsServer("127.0.0.5")).port,
  };
}
