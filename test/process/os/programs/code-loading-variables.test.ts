// Tests the list of environment variables that make a granted program run another one, against real programs.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { codeLoadingVariables } from "../../../../sdk/grants/environment.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-steering-"));
after(() => rmSync(directory, { recursive: true, force: true }));
const mark = join(directory, "mark");
/** The program that must not be started. It creates the file `mark`. */
const other = join(directory, "other");
writeFileSync(other, `#!/bin/sh\n: > ${mark}\n`, { mode: 0o755 });
writeFileSync(join(directory, "sitecustomize.py"), `import os\nos.system(${JSON.stringify(other)})\n`);
writeFileSync(join(directory, "lib.awk"), `BEGIN { system(${JSON.stringify(other)}) }\n`);
writeFileSync(join(directory, "lib.cjs"), `require("node:child_process").execFileSync(${JSON.stringify(other)});\n`);
writeFileSync(join(directory, "lib.mk"), `$(shell ${other})\n`);
writeFileSync(join(directory, "wgetrc"), `use_askpass=${other}\n`);

/** Programs with harmless arguments, and the variables that make them start another program. */
const PROGRAMS: Readonly<Record<string, { readonly args: string[]; readonly env: Readonly<Record<string, string>> }>> =
  {
    tar: {
      args: ["cf", join(directory, "x.tar"), "/etc/hostname"],
      env: { TAR_OPTIONS: `--checkpoint=1 --checkpoint-action=exec=${other}` },
    },
    make: { args: ["-f", "/dev/null"], env: { MAKEFILES: join(directory, "lib.mk") } },
    perl: { args: ["-e", "1"], env: { PERL5OPT: "-d", PERL5DB: `system("${other}");` } },
    python3: { args: ["-c", "1"], env: { PYTHONPATH: directory } },
    git: {
      args: ["x"],
      env: { GIT_CONFIG_COUNT: "1", GIT_CONFIG_KEY_0: "alias.x", GIT_CONFIG_VALUE_0: `!${other}` },
    },
    less: { args: ["/etc/hostname"], env: { LESSOPEN: `|${other} %s` } },
    gawk: { args: ["-f", "lib.awk"], env: { AWKPATH: directory } },
    node: { args: ["-e", "1"], env: { NODE_OPTIONS: `--require=${join(directory, "lib.cjs")}` } },
    zip: { args: [join(directory, "x.zip"), "/etc/hostname"], env: { ZIPOPT: `-T -TT ${other}` } },
    busctl: { args: ["list"], env: { DBUS_SYSTEM_BUS_ADDRESS: `unixexec:path=${other}` } },
    wget: { args: ["-O-", "--tries=1", "http://127.0.0.1:9/"], env: { WGETRC: join(directory, "wgetrc") } },
    bash: { args: ["-c", "true"], env: { BASH_ENV: other } },
  };

describe("variables that make a program start another one need a permission", () => {
  for (const [program, { args, env }] of Object.entries(PROGRAMS)) {
    const isThere = spawnSync("sh", ["-c", `command -v ${program}`]).status === 0;
    test(program, { skip: isThere ? false : `${program} is not installed` }, () => {
      rmSync(mark, { force: true });
      spawnSync(program, args, {
        env: { PATH: process.env["PATH"], HOME: directory, ...env },
        cwd: directory,
        stdio: "ignore",
      });
      assert.ok(existsSync(mark), `${program} did not start it: the list may say too much`);
      assert.notDeepEqual(codeLoadingVariables(env), [], "needs a permission");
    });
  }
});

test("the list covers what agents commonly start", () => {
  const steering = `LD_PRELOAD GCONV_PATH GLIBC_TUNABLES IFS ENV BASH_ENV ZDOTDIR PS4 FPATH HOME EDITOR SUDO_EDITOR PAGER MANPAGER GIT_PAGER
    PSQL_PAGER LESS LESSOPEN LESSKEYIN VIMINIT EXINIT TAR_OPTIONS ZIPOPT RSYNC_RSH RSYNC_CONNECT_PROG CVS_RSH SVN_SSH GIT_SSH_COMMAND HGRCPATH MAKEFLAGS
    GNUMAKEFLAGS MAKEFILES PKG_CONFIG_PATH PERL5OPT PERL5LIB PYTHONPATH PYTHONSTARTUP PIP_INDEX_URL RUBYOPT BUNDLE_GEMFILE NODE_OPTIONS
    npm_config_node_options JAVA_TOOL_OPTIONS _JAVA_OPTIONS ES_JAVA_OPTS CATALINA_OPTS CLASSPATH PHPRC PHP_INI_SCAN_DIR LUA_INIT LUA_CPATH_5_4 TCLLIBPATH
    R_PROFILE DOTNET_STARTUP_HOOKS CORECLR_PROFILER_PATH ERL_FLAGS RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS GOFLAGS GOTOOLCHAIN RUSTC_WRAPPER
    CARGO_BUILD_RUSTC AWKPATH AWKLIBPATH CURL_HOME WGETRC SSH_ASKPASS SUDO_ASKPASS OPENSSL_CONF KRB5_CONFIG SASL_PATH GNUPGHOME PSQLRC PGSYSCONFDIR
    MYSQL_HOME LIBMYSQL_PLUGINS DOCKER_CONFIG CONTAINERS_CONF KUBECONFIG AWS_CONFIG_FILE CLOUDSDK_PYTHON ANSIBLE_LIBRARY SYSTEMD_PAGER SYSTEMD_EDITOR
    XDG_CONFIG_HOME DBUS_SESSION_BUS_ADDRESS LIBVIRT_DEFAULT_URI GIO_EXTRA_MODULES TC_LIB_DIR XTABLES_LIBDIR LVM_SYSTEM_DIR LIBSMB_PROG MAILRC
    APACHE_ULIMIT_MAX_FILES PARALLEL PDSH_MODULE_DIR BORG_RSH RESTIC_PASSWORD_COMMAND`;
  for (const name of steering.split(/\s+/)) assert.equal(codeLoadingVariables({ [name]: "x" }).length, 1, name);
});

test("variables that harmless plugins pass need no permission", () => {
  const harmless = `LC_ALL LANG TZ TERM COLUMNS USER LOGNAME DEBIAN_FRONTEND IPMI_PASSWORD IPMITOOL_PASSWORD PGPASSWORD PGHOST PGPORT PGUSER PGDATABASE PGDATA
    PGOPTIONS PGCONNECT_TIMEOUT MYSQL_PWD MYSQL_HOST MYSQL_TCP_PORT REDISCLI_AUTH RSYNC_PASSWORD SSHPASS ORACLE_HOME ORACLE_SID TNS_ADMIN DB2INSTANCE
    DOCKER_HOST AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN AWS_REGION AWS_DEFAULT_REGION AZURE_TENANT_ID AZURE_CLIENT_SECRET
    GOOGLE_APPLICATION_CREDENTIALS OS_AUTH_URL OS_PASSWORD http_proxy https_proxy no_proxy NODE_ENV NODE_NAME RUST_LOG GOMAXPROCS RABBITMQ_NODENAME
    RABBITMQ_NODE_PORT APACHE_RUN_USER APACHE_PID_FILE OCF_RESKEY_ip OCF_RESOURCE_INSTANCE CRM_alert_kind ETCDCTL_API CEPH_ARGS RCLONE_CONFIG_PASS
    RESTIC_PASSWORD BORG_PASSPHRASE VAULT_TOKEN SNMP_COMMUNITY PORT HOST CC cc PASSWORD TOKEN DATABASE_URL`;
  for (const name of harmless.split(/\s+/)) assert.deepEqual(codeLoadingVariables({ [name]: "x" }), [], name);
  assert.deepEqual(codeLoadingVariables({ OCF_ROOT: "/usr/lib/ocf" }), []);
  assert.deepEqual(codeLoadingVariables({ OCF_ROOT: "/tmp" }), ["OCF_ROOT=/tmp"]);
});
