// Records docs/console.webp, the picture in README.md: the demo's overview after the node of the web server was killed.
// Run `npm run build`, then `node --import tsx test/docs/console-picture.ts` on an idle machine.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../eventually.ts";
import { launchBrowser, openTab } from "../process/web/browser.ts";
import { ROOT } from "./pages.ts";

const demo = spawn(process.execPath, ["dist/systole.mjs", "demo"], { cwd: ROOT, stdio: ["ignore", "pipe", "inherit"] });
let output = "";
demo.stdout.setEncoding("utf8").on("data", (text: string) => {
  output += text;
});
const browser = await launchBrowser();
try {
  const link = await eventually(() => /Web console: (\S+)\n/.exec(output)?.[1], "the console's link");
  const { page } = await openTab(browser, link, { viewport: { width: 1360, height: 880 }, deviceScaleFactor: 1.5 });
  await page.getByText(/web runs on n2/).waitFor();
  // Lets the start-up end, so that the events shown are those of the failover.
  await page.waitForTimeout(5_000);
  await page.getByRole("button", { name: "Kill n2" }).click();
  await page.getByText(/web runs on n[13]/).waitFor();
  await page.mouse.move(0, 0);
  await page.waitForTimeout(3_000);
  const protocol = await page.context().newCDPSession(page);
  const clip = { x: 0, y: 0, width: 1360, height: 880, scale: 1.5 };
  const { data } = await protocol.send("Page.captureScreenshot", { format: "webp", quality: 85, clip });
  writeFileSync(join(ROOT, "docs/console.webp"), Buffer.from(data, "base64"));
} finally {
  await browser.close();
  demo.kill("SIGTERM");
  await once(demo, "close");
}
