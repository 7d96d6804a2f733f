// Runs the `ec2` fence driver through the conformance kit, and tests the states in which an instance is not off. Like
// every test that could reach AWS, it runs in namespaces without a network.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, testFenceDevice } from "systole/sdk/testing";
import { ASSET_TAG } from "../../plugins/fence/ec2/stop-checks.ts";
import ec2 from "../../plugins/fence/ec2.ts";
import { driverOf } from "../devices/driver.ts";
import { EC2_KEY, EC2_ROLE, FakeEc2 } from "../devices/ec2.ts";
import { inNamespaces } from "../lab/namespaces.ts";

const [ID, OTHER_ID, THIRD_ID] = ["i-0123456789abcdef0", "i-0123456789abcdef1", "i-01234567"];
const PLACE = { region: "xx-test-1", endpoint: "https://127.0.0.1:8443" };
const ROLE = { metadataEndpoint: "http://127.0.0.1:8080" };

/** A driver and a mock of EC2. `instance` is the target, named "victim", and `other` is named "bystander". */
function setUp(login: object = EC2_KEY, files = {}) {
  const mock = new FakeEc2(PLACE.region, { [OTHER_ID]: "bystander", [THIRD_ID]: "a <b> & c", [ID]: "victim" });
  const [other, , instance] = mock.instances;
  assert.ok(other && instance);
  const origins = { [PLACE.endpoint]: mock.respond, [ROLE.metadataEndpoint]: mock.metadata };
  return { mock, instance, other, origins, ...driverOf(ec2, { origins, files, parameters: { ...PLACE, ...login } }) };
}

function testStates(): void {
  test("a stop is forced and skips the shutdown, and an instance is not off while it stops", async () => {
    for (const knowsSkipOsShutdown of [true, false]) {
      const { mock, set, power } = setUp();
      mock.knowsSkipOsShutdown = knowsSkipOsShutdown;
      await set(ID, "off");
      const flags = mock.stops.map(({ Force, SkipOsShutdown, Hibernate }) => [Force, SkipOsShutdown, Hibernate]);
      assert.deepEqual(flags, [["true", knowsSkipOsShutdown ? "true" : undefined, undefined]]);
      assert.deepEqual([await power(ID), await power(ID)], ["unknown", "off"]);
    }
  });

  test("a terminated instance is off for good, and one that shuts down is not yet", async () => {
    const { instance, set, power } = setUp();
    for (const [state, reading] of Object.entries({ "shutting-down": "unknown", terminated: "off" })) {
      instance.state = state;
      await set(ID, "off");
      assert.equal(await power(ID), reading);
      await assert.rejects(set(ID, "on"), { code: "unimplemented" });
    }
    await assert.rejects(power("i-0123456789abcdef9"), /InvalidInstanceID.NotFound/);
  });

  test("a hibernated instance is neither off nor resumed", async () => {
    const { mock, instance, set, power } = setUp();
    mock.outlets.switch(ID, "off");
    instance.reason = "Client.UserInitiatedHibernate";
    await assert.rejects(power(ID), /hibernated/);
    await assert.rejects(set(ID, "on"), /hibernated/);
    assert.equal(mock.outlets.actualPower(ID), "off");
  });

  test("a name is searched on all pages, as a whole, and must be unique among live instances", async () => {
    const { mock, other, set, power, list } = setUp();
    mock.pageSize = 1;
    assert.deepEqual([await power("victim"), await power("a <b> & c"), (await list()).length], ["on", "on", 3]);
    await assert.rejects(power("vic*"), { code: "not-configured" });

    other.name = "victim";
    await assert.rejects(set("victim", "off"), /Several instances/);
    other.state = "terminated";
    assert.deepEqual([await power("victim"), mock.stops], ["on", []]);
  });

  test("a truncated response is no reading", async () => {
    const { mock, origins, power } = setUp();
    mock.outlets.switch(ID, "off");
    origins[PLACE.endpoint] = (request) => ({ text: mock.respond(request).text?.replace(/<tagSet>.*/s, "") ?? "" });
    await assert.rejects(power(ID), /unexpected response/);
  });
}

function testNames(): void {
  test("a terminated namesake is not off, even if it once was the node", async () => {
    const { mock, instance, set, power } = setUp();
    await power("victim");
    instance.state = "terminated";
    await assert.rejects(power("victim"), { code: "not-configured" });
    await assert.rejects(set("victim", "off"), { code: "not-configured" });

    mock.disrupted.add(OTHER_ID);
    await assert.rejects(power("victim"), { ec2Code: "Unavailable" });
  });

  test("a stopped namesake is not off while the instance that had the name runs", async () => {
    const { mock, instance, other, power } = setUp();
    await power("victim");
    [instance.name, other.name] = ["renamed", "victim"];
    mock.outlets.switch(OTHER_ID, "off");
    await assert.rejects(power("victim"), { code: "not-configured" });

    instance.state = "terminated";
    assert.equal(await power("victim"), "off");
  });

  test("a disrupted zone does not prevent the stop, and only that of the target prevents the reading", async () => {
    for (const target of ["victim", ID]) {
      const { mock, set, power, world } = setUp();
      await power(target);
      mock.disrupted.add(ID).add(OTHER_ID);
      await set(target, "off");
      assert.deepEqual([mock.stops.map((fields) => fields["InstanceId.1"]), world.nowMs()], [[ID], 0]);
      await assert.rejects(power(target), { ec2Code: "Unavailable" });

      mock.disrupted.delete(ID);
      assert.equal(await power(target), "off");
    }
  });

  test("a remembered ID is not used once its name is ambiguous or gone", async () => {
    for (const isAmbiguous of [true, false]) {
      const { mock, instance, other, set, power } = setUp();
      await power("victim");
      if (isAmbiguous) other.name = "victim";
      else instance.name = "renamed";
      await assert.rejects(power("victim"));

      mock.disrupted.add(THIRD_ID);
      await assert.rejects(set("victim", "off"));
      assert.deepEqual(mock.stops, []);
    }
  });
}

function testStopChecks(): void {
  test("an instance that is being stopped does not stop its peer", async () => {
    for (const { mock, other, set } of [setUp(ROLE), setUp(EC2_KEY, { [ASSET_TAG]: `${OTHER_ID}\n` })]) {
      mock.callerId = OTHER_ID;
      other.state = "stopping";
      await assert.rejects(set(ID, "off"));
      assert.equal(mock.stops.length, 0);

      other.state = "running";
      await set(ID, "off");
      assert.equal(mock.stops.length, 1);
    }
  });

  test("a reading reveals a missing right, and stops nothing even where DryRun is ignored", async () => {
    const { mock, power } = setUp();
    for (const knowsDryRun of [false, true]) {
      mock.knowsDryRun = knowsDryRun;
      assert.deepEqual([await power(ID), mock.stops], ["on", []]);
    }

    mock.mayStop = false;
    await assert.rejects(power(ID), { code: "not-configured" });
  });
}

function testRequests(): void {
  test("throttled requests are repeated with backoff, until the deadline", async () => {
    const { mock, power, world } = setUp();
    mock.throttled = 5;
    assert.equal(await power(ID), "on");
    assert.ok(world.nowMs() >= 250 + 500 + 1_000 + 2_000 + 4_000);
    mock.throttled = 1_000;
    await assert.rejects(power(ID), /RequestLimitExceeded/);
  });

  test("a clock that is hours off does not prevent fencing", async () => {
    for (const hours of [-30, 3]) {
      const { mock, set } = setUp();
      mock.skewMs = hours * 3_600_000;
      await set(ID, "off");
      assert.equal(mock.stops.length, 1);
    }
  });

  test("temporary credentials come from the parameters or from the role, and no error shows them", async () => {
    assert.equal(await setUp(EC2_ROLE).power(ID), "on");
    const { mock, power } = setUp(ROLE);
    assert.equal(await power(ID), "on");
    mock.hasRole = false;
    await assert.rejects(power(ID), /Give the instance a role/);

    const wrong = setUp({ ...EC2_ROLE, secretAccessKey: "wrong" });
    await assert.rejects(wrong.check(), /SignatureDoesNotMatch: Check the access key\.$/);
    for (const login of [{}, { accessKeyId: "A" }, { ...EC2_KEY, ...ROLE }])
      await assert.rejects(setUp(login).check(), { code: "not-configured" });
  });
}

inNamespaces("the ec2 driver", {}, () => {
  testFenceDevice(ec2, {
    parameters: { ...PLACE, ...EC2_ROLE },
    world() {
      const { mock, origins } = setUp();
      const power = (name: string) => mock.outlets.actualPower(name === "victim" ? ID : OTHER_ID) ?? "on";
      return { world: createFakeWorld({ origins }), power };
    },
  });
  testStates();
  testNames();
  testStopChecks();
  testRequests();
});
