// Tests the tools that agents call: both clients pass the request on intact and return the node's response.
//
// A fake node records each request in `questions`, and responds with `answer`. Arguments and output travel as hex.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, test } from "node:test";
import { FEATURE_LEVEL } from "../../../runtime/kernel/release.ts";
import { onTerminal } from "../terminal.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-tools-"));
const path = join(directory, "control.sock");
const CLIENT = join(import.meta.dirname, "../../../runtime/api/tool-client");
/** Stands in for the full program, to which Perl falls back. It prints its arguments, and exits with 9. */
const PROGRAM = join(directory, "program.mjs");
writeFileSync(PROGRAM, 'process.stdout.write(process.argv.slice(2).join(" ")); process.exitCode = 9;');
const MAIN = join(CLIENT, "../../pacemaker-tools/main.ts");
/** `code` must not be mistaken for that of the response. */
const HELLO = {
  push: "hello",
  code: 1,
  api: 1,
  featureLevel: FEATURE_LEVEL,
  version: "",
  cluster: "c",
  node: "n1",
  pid: 1,
  startedEpochMs: 1,
};
const questions: unknown[] = [];
let answer = "";

const server = createServer((socket) => {
  socket.write(`${JSON.stringify(HELLO)}\n`);
  createInterface(socket).on("line", (line) => {
    const { featureLevel: _, ...question } = JSON.parse(line);
    questions.push(question);
    socket.write(answer);
  });
});
server.listen(path);
after(() => {
  server.close();
  rmSync(directory, { recursive: true, force: true });
});

const hexadecimal = (text: string): string => Buffer.from(text).toString("hex");

async function run(program: string, args: readonly string[], socket = path) {
  const env = { PATH: process.env["PATH"], SYSTOLE_SOCKET: socket, OCF_RESOURCE_INSTANCE: "db:0" };
  const child = spawn(program, [...args, "crm_attribute", "-v", 'ä "x"\n'], { env, stdio: ["ignore", "pipe", "pipe"] });
  const texts = { out: "", err: "" };
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    texts.out += text;
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    texts.err += text;
  });
  const [code] = await once(child, "close");
  return { code, ...texts };
}

/** `fallback`: the arguments with which Node.js runs the tool without asking the node. */
const CLIENTS = {
  Perl: { program: "/usr/bin/perl", args: [join(CLIENT, "ask.pl"), process.execPath, PROGRAM], fallback: [PROGRAM] },
  Node: { program: process.execPath, args: ["--import", "tsx", MAIN, "--relay"], fallback: ["--import", "tsx", MAIN] },
} as const;

for (const [name, { program, args, fallback }] of Object.entries(CLIENTS)) {
  test(`${name} asks the node, and starts the program for what the node does not run`, {
    skip: existsSync(program) ? false : `${program} is missing`,
  }, async () => {
    const long = "ü\n".repeat(100_000);
    answer = `{"push":"later"}\n{"id":1,"result":{"code":105,"out":"${hexadecimal(long)}","err":"${hexadecimal("no such thing\n")}"}}\n`;
    assert.deepEqual(await run(program, args), { code: 105, out: long, err: "no such thing\n" });
    const words = ["-v", 'ä "x"\n'].map(hexadecimal);
    const params = { quick: true, name: "crm_attribute", words, resource: hexadecimal("db:0") };
    assert.deepEqual(questions.pop(), { id: 1, method: "cluster-tool", params });
    answer = '{"id":1,"error":{"code":"stopping","message":"Not now."}}\n';
    assert.deepEqual(await run(program, args), {
      code: 102,
      out: "",
      err: "crm_attribute: The Systole node refused the request: Not now.\n",
    });
    const ofProgram = await run(process.execPath, fallback);
    assert.notEqual(ofProgram.code, 102);
    assert.deepEqual(await run(program, args, join(directory, "none")), ofProgram);
    for (const code of ["needs-process", "not-allowed", "request-invalid"]) {
      answer = `{"id":1,"error":{"code":"${code}","message":"No."}}\n`;
      assert.deepEqual(await run(program, args), ofProgram);
    }
  });

  test(`${name} passes a value exactly into a pipe, and escapes it on a terminal and in errors`, {
    skip: existsSync(program) ? false : `${program} is missing`,
  }, async () => {
    const value = "ü\t\u001b[2J\r\u007f\u009b\u061c\u200f\u2028\u202e\u2069";
    const shown = "ü\t\\u001b[2J\\u000d\\u007f\\u009b\\u061c\\u200f\\u2028\\u202e\\u2069";
    answer = `{"id":1,"result":{"code":0,"out":"${hexadecimal(value)}","err":"${hexadecimal(value)}"}}\n`;

    assert.deepEqual(await run(program, args), { code: 0, out: value, err: shown });
    assert.equal(await onTerminal([program, ...args, "crm_attribute"], { SYSTOLE_SOCKET: path }), shown + shown);
  });
}
