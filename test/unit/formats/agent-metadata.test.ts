// Parsing of agent metadata: both standards, and sloppy documents.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readAgentMetadata, reloadAction, restartParameters } from "../../../runtime/formats/agent-metadata.ts";

const agent = (version: string, parameters: string, actions: string): string =>
  `<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="db" version="1.0"><version>${version}</version><longdesc lang="en">A & B</longdesc>
<shortdesc lang="en">Runs a
  database</shortdesc><parameters>${parameters}</parameters><actions>${actions}</actions></resource-agent>`;

const PARAMETERS = `
<parameter name="port" unique="1" required="1"><longdesc>Long</longdesc><shortdesc lang="en">Port</shortdesc><content type="integer" default="5432"/></parameter>
<parameter name="level" reloadable="1" unique-group=""><content type="select" default="low"><option value="low"/><option value="high"/></content></parameter>
<parameter name="passwd" unique-group="login"><content/></parameter>`;

test("all relevant properties of parameters are read, despite errors around them", () => {
  const metadata = readAgentMetadata(
    agent("1.1", PARAMETERS, `<action name="start" timeout="20s"/><action name="reload-agent"/>`),
  );
  assert.ok(metadata);
  const flags = { required: false, unique: false, reloadable: false, secret: false };
  assert.deepEqual(metadata.parameters, [
    { ...flags, name: "port", summary: "Port", type: "integer", default: "5432", required: true, unique: true },
    { ...flags, name: "level", summary: "", type: "low|high", default: "low", reloadable: true },
    { ...flags, name: "passwd", summary: "", type: "string", unique: true, secret: true },
  ]);
  assert.equal(metadata.summary, "Runs a database");
  assert.deepEqual(metadata.actions, [{ name: "start", timeout: "20s" }, { name: "reload-agent" }]);
});

test("which parameters need a restart depends on the standard of the agent", () => {
  const restarting = (version: string, actions: string) => {
    const metadata = readAgentMetadata(agent(version, PARAMETERS, actions));
    assert.ok(metadata);
    return [reloadAction(metadata), restartParameters(metadata)];
  };
  assert.deepEqual(restarting("1.1", `<action name="reload-agent"/>`), ["reload-agent", ["port", "passwd"]]);
  assert.deepEqual(restarting("1.0", `<action name="reload"/>`), ["reload", ["port", "passwd"]]);
  assert.deepEqual(restarting("1.1", `<action name="reload"/>`), [undefined, undefined]);
  assert.deepEqual(restarting("1.0", `<action name="start"/>`), [undefined, undefined]);
});

test("a document that is not agent metadata is rejected", () => {
  for (const text of ["", "usage: db start", "<html/>"]) assert.equal(readAgentMetadata(text), undefined);
});
