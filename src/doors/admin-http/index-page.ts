/**
 * Renders the HTML at /: the frame of the console, and the list of HTTP endpoints for operators.
 * Addresses are relative, so that a reverse proxy can serve the page under a path.
 */
import { isChange, type Page, type StatsSource } from "./page.ts";
import { respond } from "./responses.ts";

/** The page can run only its own script, connect only to its node, and cannot be framed. */
const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "connect-src 'self'",
  "img-src data:",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join("; ");

const ICON =
  "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E%3Ccircle cx='8' cy='8' r='6' fill='none' stroke='%234263eb' stroke-width='3'/%3E%3C/svg%3E";

export function indexPage(pages: readonly Page[], source: StatsSource): Response {
  const there = pages.filter(({ needsRing }) => needsRing !== true || source.ring !== undefined);
  const canChange = (page: Page) => page.methods.some((method) => isChange(page, method));
  const isOfConsole = ({ path }: Page) => path === "/" || path.startsWith("/console/");
  const monitoring = there.filter((page) => !canChange(page) && !isOfConsole(page));
  const changing = there.filter(canChange);
  const answer = respond(
    200,
    "text/html; charset=utf-8",
    `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Ringlet</title>
<link rel="icon" href="${ICON}">
<link rel="stylesheet" href="console/console.css">
<script type="module" src="console/console.js"></script>
<div id="console"></div>
<footer>
<noscript><p>The console needs JavaScript. <code>ringlet status</code> shows the same overview in a terminal.</p></noscript>
<details>
<summary>HTTP endpoints</summary>
<h2>Monitoring</h2>
<dl>
${monitoring.map(linkTo).join("\n")}
</dl>
<h2>Administration</h2>
<p>These endpoints and <code>/map</code> need the password or <code>--stats-token</code> in the header <code>Authorization: Bearer …</code>. If the node has neither, call them with curl on its own machine.</p>
<dl>
${changing.map(nameOf).join("\n")}
</dl>
</details>
</footer>
</html>
`,
  );
  answer.headers.set("content-security-policy", CONTENT_SECURITY_POLICY);
  return answer;
}

function linkTo({ path, about }: Page): string {
  return row(`<a href=".${path}">${escapeHtml(path)}</a>`, about);
}

function nameOf({ path, about }: Page): string {
  return row(`<code>${escapeHtml(path).replaceAll("|", "|<wbr>")}</code>`, about);
}

function row(name: string, about: string): string {
  return `<dt>${name}<dd>${escapeHtml(about)}.`;
}

const ENTITIES: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
};

function escapeHtml(text: string): string {
  return text.replace(/[&<>"]/g, (sign) => ENTITIES[sign]!);
}
