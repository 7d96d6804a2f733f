// A daemon with a health function on the standard `fetch`, and a program that validates its configuration.

import { defineDaemon, Type } from "systole/sdk";

export default defineDaemon({
  name: "checks-its-health",
  summary: "A correct agent",
  parameters: Type.Object({ port: Type.Integer({ default: 8080 }), file: Type.String({ default: "/etc/web.conf" }) }),
  command: "web --port {port} --config {file}",
  address: "127.0.0.1:{port}/tcp",
  configuration: "{file}",
  data: "/var/lib/web",
  reload: "SIGHUP",
  permissions: { net: ["http://127.0.0.1:{port}/*"], run: ["web --check {file}"] },
  validate: ({ $, params }) => $`web --check ${params.file}`,
  async health({ params }) {
    const responses = await Promise.all(
      ["live", "ready"].map((path) => fetch(`http://127.0.0.1:${params.port}/${path}`)),
    );
    const status = responses.find(({ ok }) => !ok)?.status;
    if (status === undefined) return "running";
    return status === 401 || status === 429 ? { busy: `It answers ${status}` } : { failed: `It answers ${status}.` };
  },
});
