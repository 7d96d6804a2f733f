// Tests which data a real MariaDB serves if its built-in data directory is not /var/lib/mysql, and both hold a
// database.

import assert from "node:assert/strict";
import { test } from "node:test";
import { configuration } from "../lab/cluster.ts";
import { hostMachines } from "../lab/machines/overlay.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { recipeMachines } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { releaseMissing, releaseProgram } from "../releases.ts";

/** The last release that assumes /var/lib/mysql. */
const RELEASE = "ab93ead";
const skip =
  releaseMissing(RELEASE) || requires("namespaces", "overlays", { mariadbd: "mariadb-server", perl: "perl" });

/** A copy of the server, with another directory in place of its built-in one. */
const INSTALL = `mkdir -p /srv/bin /srv/lib
perl -0777 -pe 's,/var/lib(?=/mysql/?\\0),/srv/lib,g' /usr/sbin/mariadbd > /srv/bin/mariadbd
chmod 755 /srv/bin/mariadbd
sed -i /^datadir/d /etc/mysql/mariadb.conf.d/*.cnf
printf '[mysqld]\\nskip_name_resolve\\ninnodb_log_file_size=8M\\ntmpdir=/var/tmp\\nlog_bin=db-bin\\n' > /etc/mysql/conf.d/small.cnf
mariadb-install-db --user=mysql --datadir=/srv/lib/mysql --skip-test-db`;

function defineTests(): void {
  test("an existing resource keeps its data directory, and a new one asks the server", async (t) => {
    const cluster = await recipeMachines(t, 1, {}, hostMachines);
    const node = cluster.node("n1");
    const create = (id: string) => `systole resource create ${id} mariadb --param program=/srv/bin/mariadbd --wait`;
    const server = () => cluster.sh(node, "mariadb -BNe 'SELECT @@datadir, @@sync_binlog'");
    const restart = async (stop: string, meanwhile = "", program?: string) => {
      await cluster.sh(node, stop);
      await cluster.ended(node);
      await cluster.sh(node, meanwhile);
      await cluster.startAll(program);
      await cluster.sh(node, "systole cluster wait");
    };

    await cluster.sh(node, INSTALL);
    await cluster.startAll(releaseProgram(RELEASE));
    await cluster.give(
      node,
      configuration(cluster, { resources: "", fencing: "", options: { "stonith-enabled": "false" } }),
    );
    await cluster.sh(node, `${create("old")}; systole cluster wait; systole backup /srv/backup`);

    await restart("systole stop --keep-services");
    assert.equal(await server(), "/var/lib/mysql/\t0", "the upgrade restarts no server");

    const restore = `rm -r ${node.directory}/state; systole restore /srv/backup ${node.configPath} --yes`;
    await restart("systole stop", restore);
    await cluster.runs(node, "old");
    assert.equal(await server(), "/var/lib/mysql/\t1");

    await cluster.sh(node, `systole resource stop old --wait; ${create("new")} --force; systole cluster wait`);
    assert.equal(await server(), "/srv/lib/mysql/\t1");

    await restart("systole stop --keep-services", "", releaseProgram(RELEASE));
    assert.equal(await server(), "/srv/lib/mysql/\t1", "nor does going back");
  });
}

inNamespaces("the data directory of mariadb, in namespaces of its own", { skip }, defineTests);
