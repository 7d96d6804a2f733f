import { spawn as real } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { AgentError, type SpawnOptions, type Subprocess } from "../../../../sdk/mod.ts";
export function ctx(run: string[], shell = false) {
  const started: string[] = []; const logged: string[] = [];
  const start = (p: string, a: readonly string[], o: SpawnOptions = {}) => new Promise<Subprocess>((res, rej) => {
    const c = real(p, a, { cwd: o.directory ?? "/", env: { PATH: process.env.PATH, ...o.env }, detached: true });
    const rd = (s) => { const it = s[Symbol.asyncIterator](); s.on("readable", ()=>{}); return { read: async () => (await it.next()).value }; };
    c.stdin.on("error", () => {});
    const w = new Promise((r) => c.on("exit", (code, signal) => r(signal ? { code: -1, signal } : { code })));
    c.on("error", () => rej(new AgentError("not-installed", `${p} is not installed.`)));
    c.on("spawn", () => { started.push(p); res({ pid: c.pid, stdout: rd(c.stdout), stderr: rd(c.stderr), wait: () => w, kill: async (s = "SIGTERM") => { try { process.kill(-c.pid, s); } catch {} },
      stdin: { write: (b) => new Promise((r, j) => c.stdin.write(b, (e) => e ? j(new AgentError("generic", "x", { systemCode: "EPIPE" })) : r())), end: async () => void c.stdin.end() } }); });
  });
  const deny = (t) => { throw new AgentError("privileges", `denied ${t}`, { denied: true }); };
  return { started, logged, log: { info: (t) => logged.push(t) }, fs: { writeBytes: writeFile },
    spawn: async (p, a, o) => { for (const x of [p, ...(o.pipeline ?? []).map((c) => c[0])]) if (!shell && !run.includes(x)) deny(x); return start(p, a, o); },
    shell: async (s, o) => shell ? start("bash", ["-c", s], o) : deny("shell: true") };
}
