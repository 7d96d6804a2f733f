// Runs the recipe from the filesystem page: the site moves with its disk, on request and after a power loss. Cloning
// that disk is refused.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readPage } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { followHealthyRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { FilesystemFixture } from "./filesystem-fixture.ts";

const skip = requires("namespaces", "overlays", {
  "mkfs.ext4": "e2fsprogs",
  nginx: "nginx-light",
  curl: "curl",
});

const PAGE = "docs/reference/agents/filesystem.md";
const TWO_NODES = { quorum: { twoNode: true } };

function defineTests(): void {
  test("the recipe of filesystem", async (t) => {
    const fixture = new FilesystemFixture();
    const disk = fixture.disk("site");
    fixture.sh(`${/`(mkfs\.ext4 [^`]*) DISK`/.exec(readPage(PAGE).text)?.[1] ?? assert.fail()} -F ${disk}`);
    // The link that udev would make, in a private layer over /dev.
    fixture.sh(`mkdir dev work; mount -t overlay -o lowerdir=/dev,upperdir=dev,workdir=work overlay /dev
      mkdir -p /dev/disk/by-label; ln -sf ${disk} /dev/disk/by-label/site`);
    const cluster = await recipeCluster(t, 2, TWO_NODES).finally(() => t.after(() => fixture.close()));
    const served = async (text: string): Promise<void> =>
      assert.equal(
        await eventually(() => cluster.sh("client", "curl -fsS --max-time 2 http://192.0.2.10/page"), "the page"),
        text,
      );

    await followHealthyRecipe(cluster, PAGE);
    const first = cluster.node(await cluster.runs(cluster.node("n1"), "site"));
    await cluster.sh(first, "echo one > /srv/site/page");
    await served("one");

    const second = cluster.node(first.name === "n2" ? "n1" : "n2");
    await cluster.sh(first, `systole resource move site-disk ${second.name} --wait`);
    await served("one");
    assert.notEqual((await cluster.attempt(first, "mountpoint /srv/site")).code, 0);
    await cluster.sh(second, "echo two > /srv/site/page; sync /srv/site/page");

    await cluster.powerOff(second);
    await cluster.runs(first, "site", (on) => on !== second.name);
    await served("two");

    const since = cluster.watch.events.length;
    fixture.sh(`echo damage > /sys/fs/ext4/$(basename ${disk})/trigger_fs_error`);
    await cluster.event("the damaged disk is mounted again", since, { code: "start-done", resource: "site-disk" });
    await served("two");

    const clone =
      "systole resource create all filesystem --clone --disabled --param device=/dev/sdx --param directory=/mnt/all --param type=ext4";
    const refused = await cluster.attempt(first, clone);
    assert.notEqual(refused.code, 0);
    assert.match(refused.out + refused.err, /forceClone/);
    await cluster.sh(first, `${clone} --param forceClone=true`);
  });
}

inNamespaces("the recipe of filesystem, in namespaces of its own", { skip }, defineTests);
