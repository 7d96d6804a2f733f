// Runs each example from the help verbatim against a running node. It may fail on an unknown name, but not with a usage
// error. The examples contain external addresses, so the node and the commands run in an isolated network namespace.

import assert from "node:assert/strict";
import { test } from "node:test";
import { splitArguments } from "../../runtime/plugin-host/catalogue/parameters.ts";
import { allPages } from "../docs/pages.ts";
import { Cluster, type CommandResult, configuration, dummy } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { runCommand } from "./in-process.ts";

/**
 * Examples that would not terminate, or would write outside the test's directory. `demo`, `web`, `cluster` and `remote`
 * have their own tests.
 */
const NOT_HERE =
  /--watch|logs \w+ -f|^systole (demo|web)|^systole (new |migrate)|^systole cluster (init|join|stop)|^systole remote join|\/etc\//;
/** Mapped below the test's directory: `export` would install agents on this machine, in front of Debian's. */
const SYSTEM_DIRECTORIES = /(?<= )\/(?=(?:usr|var)\/)/g;
/** Exit code of a usage error. */
const USAGE = 64;

/** Generated from the help; test/docs/ checks that they match. */
const page = allPages().find(({ path }) => path === "docs/reference/commands.md");

test("every example in the help is a valid command line", { skip: requires("namespaces") }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1, networks: true });
  const [node] = cluster.nodes;
  assert.ok(node);
  cluster.start(node);
  await cluster.together(node);
  await cluster.give(node, configuration(cluster, { resources: dummy("web", "10s") }));
  const examples = (page?.blocks ?? []).flatMap(({ language, text }) => (language === "sh" ? text.split("\n") : []));
  const usable = [...new Set(examples)].filter((example) => example.startsWith("systole ") && !NOT_HERE.test(example));
  assert.ok(usable.length > 150, usable.join("\n"));
  // Examples that stop the node run last.
  usable.sort((one, other) => Number(one.startsWith("systole stop")) - Number(other.startsWith("systole stop")));

  /** The commands that have run in a process of their own. */
  const loaded = new Set<string | undefined>();
  for (const example of usable) {
    const line = example.replace(/ [|>].*$/, "").replace(SYSTEM_DIRECTORIES, `${cluster.directory}/`);
    const args = splitArguments(line)?.slice(1);
    assert.ok(args, example);

    // The first example of each command shows that the built program can load it.
    const output: CommandResult = loaded.has(args[0])
      ? await runCommand(cluster, node, ...args)
      : await cluster.systole(node, ...args);
    loaded.add(args[0]);

    // The standard input is empty, so a question gets no answer.
    const isAsked = /There is no terminal to ask|the passphrase needs at least/.test(output.err);
    assert.ok(output.code !== USAGE || isAsked, `${example}\n${output.err}`);
    assert.notEqual(output.code, null, `${example} did not end`);
  }
});
