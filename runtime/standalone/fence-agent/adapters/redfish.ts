// Adapts the options of fence_redfish to the device `redfish`.

import { X509Certificate } from "node:crypto";
import { connect } from "node:tls";
import { AgentError } from "../../../../sdk/mod.ts";
import { given } from "../../../kernel/objects.ts";
import type { AgentAdapter } from "../adapter.ts";
import { type OptionValues, PLUG, unused } from "../options.ts";
import { accessOptions, addressOf, PORT_AS_IP, secretOf } from "./address.ts";

/** Idle timeout of the TLS handshake. A BMC that is down must leave time for the next fence device. */
const HANDSHAKE_TIMEOUT_MS = 5_000;

export const redfish: AgentAdapter = {
  names: ["fence_redfish"],
  device: "redfish",
  options: [
    ...accessOptions("443"),
    PLUG,
    PORT_AS_IP,
    { name: "ssl", short: "z", type: "boolean", preset: "1", text: "HTTPS. It is always used" },
    {
      name: "ssl_secure",
      type: "boolean",
      text: "Trust only certificates that this machine trusts. This is the default",
    },
    { name: "ssl_insecure", type: "boolean", text: "Do not verify the device's certificate" },
    {
      name: "systems_uri",
      type: "string",
      text: "Path of the system, where the device has several",
    },
    { name: "fingerprints", type: "string", text: "SHA-256 of the certificate of the device; no other is trusted" },
    unused("redfish_uri"),
    unused("gnutlscli_path"),
  ],
  needsPlug: false,
  calls: { pcmk_host_map: "systems_uri" },
  async toRequest(values, { useNetwork }) {
    const address = addressOf(values);
    const system = values
      .text("systems_uri")
      ?.split("/")
      .findLast((part) => part !== "");
    const parameters = given({
      addresses: address,
      port: values.text("ipport"),
      username: values.text("username"),
      password: (await secretOf(values, "password", "password_script")) ?? "",
      fingerprints:
        values.text("fingerprints") ??
        (values.flag("ssl_insecure") && useNetwork ? await fetchFingerprint(address, values) : undefined),
    });
    return { parameters, targets: [system === undefined ? address : `${address}/${system}`] };
  },
};

/** The fingerprint of whatever certificate the device presents now, so trusting it verifies nothing. */
async function fetchFingerprint(host: string, values: OptionValues): Promise<string> {
  const port = values.number("ipport");
  return await new Promise((resolve, reject) => {
    const refuse = (reason: string): void =>
      reject(
        new AgentError(
          "generic",
          `${host} port ${port} cannot be reached (${reason}). Check the address and the network.`,
        ),
      );
    const socket = connect({ host, port, rejectUnauthorized: false, timeout: HANDSHAKE_TIMEOUT_MS });
    socket.once("secureConnect", () => {
      const shown = socket.getPeerCertificate().raw;
      socket.destroy();
      resolve(new X509Certificate(shown).fingerprint256);
    });
    socket.once("timeout", () => {
      socket.destroy();
      refuse("timed out");
    });
    socket.once("error", (error) => refuse("code" in error ? String(error.code) : error.message));
  });
}
