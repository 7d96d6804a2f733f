// The console behind a real nginx that terminates TLS.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { MAX_FAILURES } from "../../../runtime/web/auth/throttle.ts";
import { eventually } from "../../eventually.ts";
import { Cluster, configuration } from "../../lab/cluster.ts";
import { requires } from "../../lab/requires.ts";
import { chromiumMissing, launchBrowser, openTab } from "./browser.ts";
import { type Headers, send, spawnWeb } from "./http-client.ts";
import { freePort, startNginx } from "./nginx.ts";

const skip = chromiumMissing || requires({ nginx: "nginx-light", openssl: "openssl" });

test("the console behind nginx", { skip, timeout: 300_000 }, async (t) => {
  const cleanup = (stop: () => unknown) => t.after(stop);
  const cluster = await Cluster.create(t, { nodes: 2 });
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
  await cluster.startAll();
  await cluster.give(n1, configuration(cluster));
  const { token } = JSON.parse(await cluster.sh(n1, "systole web token create alice --role administrator --json"));
  const browser = await launchBrowser();
  t.after(() => browser.close());

  for (const path of ["/", "/ops/console/"]) {
    const host = `localhost:${await freePort()}`;
    const publicUrl = `https://${host}${path}`;
    const flags = ["--public-url", publicUrl, "--trusted-proxy", "127.0.0.1", "--dir", cluster.directory];
    const first = await spawnWeb(cleanup, ...flags, "--socket", n1.socketPath);
    const ca = await startNginx(cleanup, cluster.directory, publicUrl, first.url);

    await t.test(`at ${path}, the guards hold`, async () => {
      const login = (headers: Headers, given = token, localAddress = "127.0.0.1") =>
        send(`${publicUrl.replace("localhost", "127.0.0.1")}api/login`, {
          ca,
          localAddress,
          headers: { host, ...headers },
          body: { token: given },
        });
      assert.ok(first.link?.startsWith(`${publicUrl}#token=`));
      const { headers } = await login({ origin: `https://${host}` });
      assert.match(
        `${headers["set-cookie"]}`,
        new RegExp(`^__(Host|Secure)-.*; Path=${path}; HttpOnly; Secure; SameSite=Strict$`),
      );
      for (const foreign of [
        { host: "other.example", "x-forwarded-host": host },
        { origin: `http://${host}` },
        { origin: "https://localhost:1" },
      ])
        assert.deepEqual((await login(foreign)).outcome, [403, "foreign-origin"], JSON.stringify(foreign));

      const guess = (count: number, from: string) => login({ "x-forwarded-for": `127.1.0.${count}` }, "guess", from);
      for (let count = 0; count < MAX_FAILURES; count += 1) await guess(count, "127.0.0.2");
      assert.deepEqual((await guess(MAX_FAILURES, "127.0.0.2")).outcome, [429, "too-many-logins"]);
      assert.deepEqual((await guess(0, "127.0.0.3")).outcome, [401, "token-invalid"]);
      await eventually(() => first.output.err.includes("from 127.0.0.3"), "the log names the client");
    });

    await t.test(
      `at ${path}, the page is live, and stays logged in when another node's console takes over`,
      async () => {
        const { page, errors } = await openTab(browser, `${publicUrl}#token=${token}`, { ignoreHTTPSErrors: true });
        await page.getByText("Live from n1").waitFor();

        first.child.kill("SIGKILL");
        await once(first.child, "exit");
        await spawnWeb(cleanup, ...flags, "--socket", n2.socketPath, "--listen", new URL(first.url).host);
        await page.getByText("Live from n2").waitFor();

        await page
          .getByRole("button", { name: /(Start|End) maintenance/ })
          .first()
          .click();
        await page.getByRole("button", { name: "Apply" }).click();
        await page.locator("[data-state=done]").waitFor();
        assert.deepEqual(errors, []);
        await page.context().close();
      },
    );
  }
});
