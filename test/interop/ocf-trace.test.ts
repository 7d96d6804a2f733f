// Tests tracing of OCF agents through a parameter, as under Pacemaker: for all operations or for a single one.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, configuration, pairs } from "../lab/cluster.ts";
import { agentsMissing, first, primitive } from "./ocf-cluster.ts";
import { pollUntil } from "./replicated.ts";

/** An operation. If a trace directory is given, only this operation is traced. */
function operation(id: string, name: string, interval: string, directory?: string): string {
  const own = `${id}-${name}`;
  const trace = directory === undefined ? "" : pairs(`${own}-t`, { trace_ra: "1", trace_dir: directory });
  const set = trace && `<instance_attributes id="${own}-i">${trace}</instance_attributes>`;
  return `<op id="${own}" name="${name}" interval="${interval}" timeout="30s">${set}</op>`;
}

/** The operations that have traces in DIRECTORY/TYPE/RESOURCE.OPERATION.TIME. */
function operations(directory: string): string[] {
  const traces = join(directory, "Dummy");
  const names = existsSync(traces) ? readdirSync(traces) : [];
  return [...new Set(names.map((name) => name.split(".").slice(0, 2).join(".")))].sort();
}

test("an agent is traced as a whole, or in one operation, also while its service runs", {
  skip: agentsMissing("heartbeat/Dummy"),
}, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const node = first(cluster);
  cluster.start(node);
  await cluster.together(node);
  // Trace directories: for every operation of `all`, for the start of `some`, and later for the monitor of `some`.
  const [whole, one, later] = ["whole", "one", "later"].map((name) => join(cluster.directory, name));
  assert.ok(whole && one && later);
  const state = (id: string) => ({ state: join(cluster.directory, `${id}.state`) });
  const apply = async (monitors?: string): Promise<void> => {
    const some = operation("some", "start", "0", one) + operation("some", "monitor", "500ms", monitors);
    const all = { ...state("all"), trace_ra: "1", trace_dir: whole };
    const resources =
      primitive("all", "heartbeat:Dummy", all) + primitive("some", "heartbeat:Dummy", state("some"), some);
    const file = join(cluster.directory, "cib.xml");
    writeFileSync(file, `<cib>${configuration(cluster, { resources })}</cib>`);
    const { code, out, err } = await cluster.systole(node, "cib", "apply", file);
    assert.equal(code, 0, out + err);
    assert.doesNotMatch(out + err, /trace_|warning/i);
  };
  await apply();
  await cluster.runs(node, "all");
  await cluster.runs(node, "some");
  assert.deepEqual(operations(whole), ["all.monitor", "all.start"]);
  assert.deepEqual(operations(one), ["some.start"]);
  const [trace = ""] = readdirSync(join(one, "Dummy"));
  assert.match(readFileSync(join(one, "Dummy", trace), "utf8"), /^\++ .*dummy_start/m);

  const { ino, ctimeMs } = statSync(state("some").state);
  await apply(later);
  await pollUntil("the monitor is traced", () => operations(later).join(), "some.monitor");
  const { ino: inoNow, ctimeMs: ctimeMsNow } = statSync(state("some").state);
  assert.deepEqual([inoNow, ctimeMsNow], [ino, ctimeMs], "nothing was started again for it");
});
