// The sandboxed `ec2` driver against moto, an independent simulator that verifies signatures and IAM policies. The
// namespace has only loopback, and all credentials are made up.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { DeviceHost, reasonOf } from "./fence-harness.ts";

/** `.ci/install` creates it. */
const MOTO = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "systole/moto-5.1.22/bin/moto_server");
const PORT = "5000";
const PLACE = { region: "eu-central-1", endpoint: `http://127.0.0.1:${PORT}` };
/** As in the manual. */
const RIGHTS = ["DescribeInstances", "StopInstances", "StartInstances"];

async function startMoto(t: TestContext, directory: string): Promise<void> {
  const env = { HOME: directory, AWS_EC2_METADATA_DISABLED: "true", MOTO_EC2_LOAD_DEFAULT_AMIS: "false" };
  const server = spawn(MOTO, ["-H", "127.0.0.1", "-p", PORT], { env, stdio: "ignore" });
  t.after(() => server.kill("SIGKILL"));

  const listens = async () => (await fetch(`${PLACE.endpoint}/moto-api/`).catch(() => undefined))?.ok === true;
  await eventually(listens, "moto listens");
}

/**
 * Calls moto's API with a made-up signature, which suffices until `requireSignatures`. Resolves with a function that
 * reads an element of the response.
 */
async function administer(service: "ec2" | "iam", fields: Record<string, string>) {
  const authorization = `AWS4-HMAC-SHA256 Credential=MADEUP/20200101/${PLACE.region}/${service}/aws4_request`;
  const body = new URLSearchParams(fields);
  const response = await fetch(PLACE.endpoint, { method: "POST", headers: { authorization }, body });

  const text = await response.text();
  assert.ok(response.ok, text);
  return (name: string) => new RegExp(`<${name}>([^<]+)`).exec(text)?.[1] ?? assert.fail(text);
}

async function launch(name: string): Promise<string> {
  const read = await administer("ec2", {
    Action: "RunInstances",
    ImageId: "ami-00000001",
    MinCount: "1",
    MaxCount: "1",
  });
  const id = read("instanceId");
  await administer("ec2", { Action: "CreateTags", "ResourceId.1": id, "Tag.1.Key": "Name", "Tag.1.Value": name });
  return id;
}

async function createUser(UserName: string, rights: readonly string[]) {
  const Statement = [{ Effect: "Allow", Resource: "*", Action: rights.map((right) => `ec2:${right}`) }];
  const PolicyDocument = JSON.stringify({ Version: "2012-10-17", Statement });
  await administer("iam", { Action: "CreateUser", UserName });
  await administer("iam", { Action: "PutUserPolicy", UserName, PolicyName: "fencing", PolicyDocument });

  const read = await administer("iam", { Action: "CreateAccessKey", UserName });
  return { accessKeyId: read("AccessKeyId"), secretAccessKey: read("SecretAccessKey") };
}

async function requireSignatures(): Promise<void> {
  assert.ok((await fetch(`${PLACE.endpoint}/moto-api/reset-auth`, { method: "POST", body: "0" })).ok);
}

const skip = !existsSync(MOTO) && `missing: ${MOTO} (.ci/install gets it from conda-forge)`;

inNamespaces("the ec2 driver against moto", { skip }, () => {
  test("with the rights of the manual", async (t) => {
    const directory = mkdtempSync(join(tmpdir(), "systole-moto-"));
    const host = new DeviceHost(directory);
    t.after(() => host.close().finally(() => rmSync(directory, { recursive: true, force: true })));
    await startMoto(t, directory);

    const name = "db & <ü>";
    const [id, goneId, protectedId] = [await launch(name), await launch("gone"), await launch("protected")];
    await administer("ec2", {
      Action: "TerminateInstances",
      "InstanceId.1": goneId,
      "InstanceId.2": await launch(name),
    });
    await administer("ec2", {
      Action: "ModifyInstanceAttribute",
      InstanceId: protectedId,
      "DisableApiStop.Value": "true",
    });
    const fencer = await createUser("fencer", RIGHTS);
    const reader = await createUser("reader", ["DescribeInstances"]);
    const inspector = await createUser("inspector", [...RIGHTS, "DescribeInstanceAttribute"]);
    await requireSignatures();

    const call = async (verb: "power" | "check" | "off" | "on", target: string, key = fencer) => {
      const outcome = await host.call(verb, "systole:ec2", { ...PLACE, ...key }, target);
      return outcome.outcome === "power" ? outcome.power : reasonOf(outcome);
    };

    await t.test("an instance is switched by name, beside its terminated predecessor", async () => {
      assert.deepEqual(
        [await call("check", ""), await call("power", name), await call("power", id)],
        ["done", "on", "on"],
      );
      for (const want of ["off", "off", "on"] as const)
        assert.deepEqual([await call(want, name), await call("power", id)], ["done", want]);
    });

    await t.test("a terminated instance is off only by its ID", async () => {
      assert.deepEqual([await call("off", goneId), await call("power", goneId)], ["done", "off"]);
      assert.match(await call("power", "gone"), /no instance/);
    });

    await t.test("a reading reveals a missing right, stop protection and a wrong key", async () => {
      assert.match(await call("power", id, reader), /ec2:StopInstances/);
      assert.equal(await call("power", id, inspector), "on");
      assert.match(await call("power", protectedId, inspector), /stop protection/);
      assert.match(await call("off", protectedId), /OperationNotPermitted/);
      assert.match(await call("power", id, { ...fencer, secretAccessKey: "made-up" }), /with 40[13]/);
    });
  });
});
