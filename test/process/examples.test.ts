// Each example that the help shows is pasted as it stands, on a running node. It may find that a name is unknown here; it may
// not be a command line that is wrong. The examples name addresses of others, so node and commands have a network that leads nowhere.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allPages } from "../docs/pages.ts";
import { configuration, dummy, Field } from "./field.ts";
import { networksMissing } from "./networks.ts";

/** Examples that would not end by themselves, or write outside of the test's folder; `demo` and `cluster` have tests of their own. */
const NOT_HERE = /--watch|^systole demo|^systole new |^systole cluster (init|join|stop)|\/etc\//;
/** The command line was wrong. */
const USAGE = 64;

/** Written from the help: test/docs/ compares them. */
const page = allPages().find(({ path }) => path === "docs/commands.md");

test("every example of the help is a command line that works", { skip: networksMissing() ?? false }, async (t) => {
  const field = await Field.create(t, { nodes: 1, networks: true });
  const [node] = field.nodes;
  assert.ok(node);
  field.start(node);
  await field.together(node);
  await field.give(node, configuration(field, { resources: dummy("web") }));
  const examples = (page?.blocks ?? []).flatMap(({ language, text }) => (language === "sh" ? text.split("\n") : []));
  const usable = [...new Set(examples)].filter((example) => example.startsWith("systole ") && !NOT_HERE.test(example));
  assert.ok(usable.length > 150, usable.join("\n"));
  // What stops the node comes last.
  usable.sort((one, other) => Number(one.startsWith("systole stop")) - Number(other.startsWith("systole stop")));
  for (const example of usable) {
    const words = example
      .replace(/ [|>].*$/, "")
      .split(" ")
      .slice(1)
      .map((word) => word.replaceAll('"', ""));
    const said = await field.systole(node, ...words);
    const isAsked = /There is no terminal to ask/.test(said.err);
    assert.ok(said.code !== USAGE || isAsked, `${example}\n${said.err}`);
    assert.notEqual(said.code, null, `${example} did not end`);
  }
});
