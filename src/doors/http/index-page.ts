/** Renders the HTML index at /, which lists the HTTP endpoints for operators. */
import { isChange, type Page, type StatsSource } from "./page.ts";
import { whyNotReady } from "./readiness.ts";
import { respond } from "./responses.ts";

export async function indexPage(pages: readonly Page[], source: StatsSource): Promise<Response> {
  const reason = await whyNotReady(source);
  const there = pages.filter(({ needsRing }) => needsRing !== true || source.ring !== undefined);
  const canChange = (page: Page) => page.methods.some((method) => isChange(page, method));
  const monitoring = there.filter((page) => !canChange(page) && page.path !== "/");
  const changing = there.filter(canChange);
  const answer = respond(
    200,
    "text/html; charset=utf-8",
    `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Ringlet</title>
<style>${STYLE}</style>
<h1>Ringlet</h1>
<p>These are the node's HTTP endpoints for operators. Clients connect to a different address.</p>
<p class="${reason === undefined ? "ready" : "waits"}">${reason === undefined ? "The node is ready." : `The node is not ready. ${escapeHtml(reason)}`}</p>
<h2>Monitoring</h2>
<dl>
${monitoring.map(linkTo).join("\n")}
</dl>
<h2>Administration</h2>
<p>Call these endpoints with curl on the node's own machine, or from anywhere with the token set by <code>--stats-token</code>.</p>
<dl>
${changing.map(nameOf).join("\n")}
</dl>
</html>
`,
  );
  answer.headers.set("content-security-policy", "default-src 'none'; style-src 'unsafe-inline'");
  return answer;
}

function linkTo({ path, about }: Page): string {
  return row(`<a href="${path}">${escapeHtml(path)}</a>`, about);
}

function nameOf({ path, about }: Page): string {
  return row(`<code>${escapeHtml(path).replaceAll("|", "|<wbr>")}</code>`, about);
}

function row(name: string, about: string): string {
  return `<dt>${name}<dd>${escapeHtml(about)}.`;
}

const STYLE = `
:root { color-scheme: light dark; }
body { font: 1rem/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem; }
h1, h2 { line-height: 1.2; }
h2 { margin-top: 2rem; }
.ready, .waits { padding: .5rem 1rem; border-left: .3rem solid #2a8a4a; }
.waits { border-color: #c77700; }
dl { display: grid; grid-template-columns: minmax(0, 2fr) minmax(0, 3fr); gap: .4rem 1.5rem; }
dt, code { font-family: ui-monospace, monospace; overflow-wrap: anywhere; }
dd { margin: 0; }
@media (max-width: 40rem) { dl { display: block; } dd { margin-bottom: .8rem; } }
`;

const ENTITIES: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
};

function escapeHtml(text: string): string {
  return text.replace(/[&<>"]/g, (sign) => ENTITIES[sign]!);
}
