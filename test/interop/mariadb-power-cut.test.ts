// Cuts the power under a writer of MariaDB's recipe. The shared disk loses what was not synced, and every acknowledged
// row must be there after the failover.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PAGES } from "../docs/database-procedures.ts";
import { readPage } from "../docs/pages.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { followRecipe, recipeHosts } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { cutPower, VOLATILE_DISKS } from "../lab/volatile-disk.ts";
import { FilesystemFixture } from "./filesystem-fixture.ts";
import { RecipeService } from "./recipe-service.ts";

const skip = requires("namespaces", "overlays", ...VOLATILE_DISKS, {
  mariadbd: "mariadb-server",
});

const SMALL =
  "printf '[mysqld]\\nskip_name_resolve\\ninnodb_log_file_size=8M\\ntmpdir=/var/tmp\\n' > /etc/mysql/conf.d/small.cnf";
const SHOP = `CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY);
CREATE USER shop IDENTIFIED BY 'shop'; GRANT ALL ON shop.* TO shop`;
const REMOTE = "timeout 3 mariadb --no-defaults -h 192.0.2.10 -u shop -pshop -BN";

inNamespaces("a power cut under MariaDB, in namespaces of its own", { skip }, () => {
  test("the recipe of mariadb loses no row", async (t) => {
    const fixture = new FilesystemFixture();
    const [, mkfs] = /`(mkfs\.ext4 [^`]*) DISK`/.exec(readPage("docs/reference/agents/filesystem.md").text) ?? [];
    fixture.sh(`truncate --size 128M db.img; ${mkfs} -q db.img`);
    // The link that udev would make, in a private layer over /dev.
    fixture.sh(`mkdir dev work; mount -t overlay -o lowerdir=/dev,upperdir=dev,workdir=work overlay /dev
      mkdir -p /dev/disk/by-label; ln -sf ${fixture.attach(fixture.path("db.img"))} /dev/disk/by-label/db`);
    const cluster = await recipeHosts(t, SMALL).finally(() => t.after(() => fixture.close()));
    await followRecipe(cluster, PAGES.mariadb);
    const db = new RecipeService(cluster, "db");
    const [active, standby] = await db.nodes();
    await cluster.sh(active, `mariadb -e "${SHOP}"`);
    const client = db.client(t, (id) => `${REMOTE} -e 'INSERT INTO shop.orders VALUES (${id}); SELECT @@hostname'`);
    for (let rows = 0; rows < 3; rows += 1) await client.served();

    await cutPower(cluster, [active], "/srv/db");

    assert.equal((await client.served()).answer, standby.name);
    await client.stop();
    const rows = (await cluster.sh("client", `${REMOTE} -e 'SELECT id FROM shop.orders'`)).split("\n");
    assert.deepEqual(
      client.acknowledged.filter(({ number }) => !rows.includes(`${number}`)),
      [],
    );
  });
});
