// The entry point of the web console in the browser. It connects to the server, unless the page is a saved report with
// embedded data. See docs/internals/control-api.md.

import "./ui/base.css";
import "./ui/components.css";
import { startLive } from "./shell/start-live.tsx";
import { startReport } from "./shell/start-report.tsx";
import { restoreTheme } from "./shell/theme.tsx";
import { keepWordsWhole } from "./ui/words.tsx";

keepWordsWhole();
restoreTheme();
const root = document.getElementById("app") ?? document.body;
const report = document.getElementById("report")?.textContent;
if (report) startReport(root, report);
else void startLive(root);
