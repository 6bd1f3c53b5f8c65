// The tests of useRead() in a browser, for any version of React. They use its development build,
// which has the checks of StrictMode.
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "rolldown";
import { expect, it, type TestContext } from "vitest";
import { testDirectory } from "../../system/helpers/certificates.ts";
import { optionsFor, run, sharedBrowser, startWebNode } from "./offline-tabs.ts";

const libraryOf = (name: string) =>
  JSON.stringify(fileURLToPath(new URL(`../../../dist/lib/${name}.js`, import.meta.url)));

const APP = `
  import { createElement, StrictMode, version } from "react";
  import { flushSync } from "react-dom";
  import { createRoot, hydrateRoot } from "react-dom/client";
  import { renderToString } from "react-dom/server";
  import { useRead } from ${libraryOf("react")};
  export { openLocal, RingletError } from ${libraryOf("local")};
  export { openPage } from ${libraryOf("offline")};

  const box = document.documentElement.appendChild(document.createElement("div"));
  const warnings = [];
  console.error = (...parts) => warnings.push(parts.join(" "));
  const renders = [];
  function Value({ db, name, as }) {
    const { status, data, error } = useRead(db, name === null ? null : ["GET", name], { as });
    const text = name + "=" + (status === "ready" ? JSON.stringify(data) : (error?.code ?? status));
    if (renders.at(-1) !== text) renders.push(text);
    return text;
  }
  const element = (props) => createElement(StrictMode, null, createElement(Value, props));
  let root;
  Object.assign(globalThis, {
    version, warnings, renders, box,
    show: (props) => flushSync(() => (root ??= createRoot(box)).render(element(props))),
    hydrate(props) {
      box.innerHTML = renderToString(element(props));
      root = hydrateRoot(box, element(props), { onRecoverableError: console.error });
    },
    unmount: () => root.unmount(),
    async until(condition) {
      while (!(await condition())) await new Promise((resolve) => setTimeout(resolve, 2));
    },
    shown: (text) => until(() => box.textContent === text),
    info: async (db, pattern) => Number(pattern.exec(await db.execute(["INFO", "all"]))?.[1] ?? 0),
  });
`;

/** Returns one script with the test page, and the React that is installed in `folder`. */
async function bundleApp(folder: string): Promise<string> {
  const input = join(testDirectory(), "app.js");
  writeFileSync(input, APP);
  const { resolve } = createRequire(join(folder, "package.json"));
  const packageOf = (name: string) => dirname(resolve(`${name}/package.json`));
  const { output } = await build({
    input,
    platform: "browser",
    write: false,
    checks: { moduleLevelDirective: false },
    resolve: {
      alias: {
        "react-dom/server": join(packageOf("react-dom"), "server.browser.js"),
        "react-dom": packageOf("react-dom"),
        react: packageOf("react"),
      },
    },
    transform: { define: { "process.env.NODE_ENV": '"development"' } },
    output: { codeSplitting: false },
  });
  return output[0].code;
}

/** Defines the tests. `folderOf` returns the folder in which React `major` is installed. */
export function checkReact(major: number, folderOf: (context: TestContext) => string): void {
  const newProfile = sharedBrowser();
  let script: Promise<string> | undefined;

  /** Runs the body of an async function in a new tab, and fails if React has logged an error. */
  async function inTab(context: TestContext, body: string): Promise<unknown> {
    const folder = folderOf(context);
    const profile = await newProfile(context);
    script ??= bundleApp(folder);
    const tab = await profile.blankTab(await script);
    const result = await run(tab, body);
    expect(await tab.evaluate("[parseInt(version), warnings]")).toEqual([major, []]);
    return result;
  }

  it(`React ${major}: StrictMode and further renders run a query once, and leak nothing`, async (context) => {
    const result = await inTab(
      context,
      `const db = await ringlet.openLocal();
      const runs = () => info(db, /cmdstat_get:calls=(\\d+)/);
      await db.set("a", "one");
      show({ db, name: "a" });
      await shown('a="one"');
      for (let i = 0; i < 5; i++) show({ db, name: "a" });
      const atFirst = await runs();
      await db.set("other", 1);
      await db.set("a", "two");
      await shown('a="two"');
      unmount();
      await until(async () => (await info(db, /tracking_clients:(\\d+)/)) === 0);
      return [atFirst, await runs(), renders];`,
    );
    expect(result).toEqual([1, 2, ["a=loading", 'a="one"', 'a="two"']]);
  });

  it(`React ${major}: a changed command, format or database never shows the previous result`, async (context) => {
    const renders = await inTab(
      context,
      `const [db, other] = [await ringlet.openLocal(), await ringlet.openLocal()];
      await db.execute(["MSET", "a", 1, "b", 2, "c", 3]);
      show({ db: undefined, name: "a" });
      show({ db, name: "a" });
      await shown('a="1"');
      show({ db, name: "b" });
      show({ db, name: "c" });
      await shown('c="3"');
      show({ db, name: "c", as: "json" });
      await shown("c=3");
      show({ db: other, name: "c", as: "json" });
      await shown("c=null");
      show({ db, name: null });
      for (const byte of [97, 98]) {
        show({ db, name: Uint8Array.of(byte) });
        await until(() => !box.textContent.endsWith("loading"));
      }
      return renders;`,
    );
    expect(renders).toEqual([
      ...["a=loading", 'a="1"', "b=loading", "c=loading", 'c="3"'],
      ...["c=loading", "c=3", "c=loading", "c=null", "null=loading"],
      ...["97=loading", '97="1"', "98=loading", '98="2"'],
    ]);
  });

  it(`React ${major}: errors are rendered, and the component recovers`, async (context) => {
    const renders = await inTab(
      context,
      `const db = await ringlet.openLocal();
      await db.execute(["SADD", "a", 1]);
      show({ db, name: undefined });
      show({ db, name: "a" });
      await shown("a=WRONGTYPE");
      await db.set("a", "text");
      await shown('a="text"');
      await db.close();
      await shown("a=CLOSED");
      return renders;`,
    );
    expect(renders).toEqual([
      "undefined=BAD_ARGUMENT",
      ...["a=loading", "a=WRONGTYPE", 'a="text"', "a=CLOSED"],
    ]);
  });

  it(`React ${major}: an offline page hydrates as loading, and later renders without it`, async (context) => {
    const options = await optionsFor(await startWebNode(), "ada");
    const renders = await inTab(
      context,
      `const db = await ringlet.openPage(${JSON.stringify(options)});
      await db.execute(["MSET", "app:open:a", 1, "app:open:b", 2]);
      hydrate({ db, name: "app:open:a" });
      await shown('app:open:a="1"');
      show({ db, name: "app:open:b" });
      await db.execute(["INCR", "app:open:b"]);
      await shown('app:open:b="3"');
      return renders.map((text) => text.slice("app:open:".length));`,
    );
    expect(renders).toEqual(["a=loading", 'a="1"', 'b="2"', 'b="3"']);
  });
}
