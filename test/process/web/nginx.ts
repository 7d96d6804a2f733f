// A real nginx with the site of docs/operate/web-access.md.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { ROOT } from "../../docs/pages.ts";
import { eventually } from "../../eventually.ts";
import { send } from "./http-client.ts";

export async function freePort(): Promise<number> {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  await once(server.close(), "close");
  assert.ok(typeof address === "object" && address !== null);
  return address.port;
}

/** Serves the console `upstream` at `publicUrl`, whose host is localhost. Resolves with the certificate. */
export async function startNginx(
  cleanup: (stop: () => unknown) => void,
  directory: string,
  publicUrl: string,
  upstream: string,
): Promise<string> {
  const { port, pathname } = new URL(publicUrl);
  const file = (name: string) => join(directory, `nginx-${port}.${name}`);
  const certificate = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -keyout ${file("key")} -out ${file("crt")}`;
  execFileSync("openssl", certificate.split(" "), { stdio: "ignore" });

  const [, recipe = ""] =
    /```nginx\n(.*?)```/s.exec(readFileSync(join(ROOT, "docs/operate/web-access.md"), "utf8")) ?? [];
  const site = recipe
    .replace("443", `127.0.0.1:${port}`)
    .replace("ha.example.com", "localhost")
    .replaceAll("/etc/systole/console.", file(""))
    .replace("location /console/", `location ${pathname}`)
    .replace("http://127.0.0.1:7900", upstream);
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${file(kind)};`);
  const main = `daemon off; master_process off; pid ${file("pid")}; events {}`;
  writeFileSync(file("conf"), `${main} http { access_log off; ${paths.join(" ")} ${site} }`);

  const env = { PATH: `${process.env["PATH"]}:/usr/sbin` };
  const nginx = spawn("nginx", ["-e", file("log"), "-c", file("conf")], { env, stdio: "ignore" });
  cleanup(() => nginx.kill("SIGKILL"));
  const ca = readFileSync(file("crt"), "utf8");
  const url = publicUrl.replace("localhost", "127.0.0.1");
  await eventually(() => send(url, { ca }).catch(() => false), "nginx listens", {
    state: () => readFileSync(file("log"), "utf8"),
  });
  return ca;
}
