// Uses the console in a browser, on a standalone node and on a cluster whose members are killed.
import { afterAll, expect, it, onTestFinished, type TestContext } from "vitest";
import { places, startCluster } from "../system/helpers/cluster-harness.ts";
import { startNode } from "../system/helpers/harness.ts";
import { runInProcess } from "../system/helpers/run-in-process.ts";
import { postCommands } from "../system/monitoring/console-request.ts";
import { BROWSER, type Browser, launchBrowser, type Page } from "./package/page.ts";

let browser: Promise<Browser> | undefined;
afterAll(async () => (await browser)?.close());

/** Opens a page. The test fails if the page throws, violates its policy or asks another host. */
async function open(context: TestContext, origin: string, view = ""): Promise<Page> {
  browser ??= launchBrowser(context);
  const page = await (await browser).newPage();
  const faults: string[] = [];
  page.on("pageerror", (error) => faults.push(String(error)));
  page.on("console", (message) => {
    if (!message.text().startsWith("Failed to load resource")) faults.push(message.text());
  });
  page.on("request", (request) => {
    if (!request.url().startsWith(`${origin}/`)) faults.push(request.url());
  });
  onTestFinished(async () => {
    await page.close();
    expect(faults).toEqual([]);
  });
  await page.goto(`${origin}/${view}`);
  return page;
}

/** Polls the texts of the elements that match a selector. */
const texts = (page: Page, selector: string) =>
  expect.poll(() =>
    page.evaluate(
      `[...document.querySelectorAll(${JSON.stringify(selector)})].map((element) => element.textContent)`,
    ),
  );

async function enter(page: Page, selector: string, text: string): Promise<void> {
  await page.fill(selector, text);
  await page.press(selector, "Enter");
}

async function run(page: Page, line: string, output: unknown): Promise<void> {
  await enter(page, "#command", line);
  await texts(
    page,
    ".terminal:has([aria-busy=false]) .transcript > :last-child > :is(strong, pre)",
  ).toEqual([line, output]);
}

const holds = (page: Page, condition: string) =>
  expect.poll(() => page.evaluate(condition), { message: condition }).toBe(true);

const fitsWidth = (page: Page) => holds(page, "document.documentElement.scrollWidth <= innerWidth");

const hasFocus = (page: Page, selector: string) =>
  holds(page, `document.activeElement.matches(${JSON.stringify(selector)})`);

it("the console includes its licences, and shows no data by default", async (context) => {
  const { statsUrl } = await startNode({ flags: ["--stats-listen", "127.0.0.1:0"] });
  const responses = await Promise.all(
    ["/", "/console/console.js", "/console/console.css"].map((path) => fetch(statsUrl + path)),
  );
  const files = await Promise.all(responses.map((response) => response.text()));
  expect(files[1]).toMatch(/\/\*! preact\nThe MIT License.*\/\*! uplot\nThe MIT License/s);
  expect(responses[0]!.headers.get("content-security-policy")).toMatch(
    /^default-src 'none'; (?!.*unsafe)/,
  );

  const page = await open(context, statsUrl);
  await texts(page, ".health").toEqual([
    `Healthy: the standalone node at ${new URL(statsUrl).host} is up.`,
  ]);
  await texts(page, "[aria-label=Memory] .u-series:last-child .u-value").toEqual([
    expect.stringMatching(/^[\d.]+ MiB$/),
  ]);
  // Firefox cannot switch the colour scheme of an open page.
  if (BROWSER === "chromium") {
    const background = () => page.evaluate("getComputedStyle(document.body).backgroundColor");
    const light = await background();
    await page.emulateMedia({ colorScheme: "dark" });
    expect(await background()).not.toBe(light);
  }
  await page.press("a[href='#keys']", "Enter");
  await texts(page, "main h2").toEqual(["Data access is off"]);
});

it("the console asks for the password, shows every type, and shows hostile names as text", async (context) => {
  const credentials = "pass wörd";
  const { statsUrl } = await startNode({
    flags: [
      ...["--stats-listen", "127.0.0.1:0", "--console-data", "yes"],
      ...["--requirepass", credentials, "--databases", "32"],
    ],
  });
  const markup = '<img src=x onerror="document.title=1"></span><script>throw 1</script>';
  const numbers = Array.from({ length: 150 }, (_, i) => String(i));
  /** The command that creates a key, the key's name in the list, and the texts of its value. */
  const keys: [string[], string, string[]][] = [
    [["SET", markup, markup], markup, [markup]],
    [["HSET", "__proto__", markup, "\xff"], "__proto__", [markup, '"\\xff"']],
    [["SET", "bin\xff\0", "\x80\n"], '"bin\\xff\\x00"', ['"\\x80\\n"']],
    [
      ["BF.ADD", "filter", "a"],
      "filter",
      [
        ...["Capacity", "100", "Size", "240", "Number of filters", "1"],
        ...["Number of items inserted", "1", "Expansion rate", "2"],
      ],
    ],
    [
      ["JSON.SET", "json", "$", '{"n":9007199254740993}'],
      "json",
      ['{\n  "n": 9007199254740993\n}'],
    ],
    [["SADD", "set\xe2\x80\xae", "a"], '"set\\xe2\\x80\\xae"', ["a"]],
    [["XADD", "stream", "1-1", "a", "b"], "stream", ["1-1", "a", "b"]],
    [["FT.SUGADD", "suggestions", "hello", "1"], "suggestions", ["hello"]],
    [["ZADD", "zset", "1.5", "a"], "zset", ["0", "a", "1.5"]],
    [["RPUSH", "zz-list", ...numbers], "zz-list", numbers.slice(0, 100).flatMap((n) => [n, n])],
  ];
  await postCommands(
    statsUrl,
    keys.map(([command]) => command),
    { credentials },
  );
  const many = numbers.concat(numbers).flatMap((_, i) => [`key:${i}`, "value"]);
  await postCommands(statsUrl, [["MSET", ...many]], { credentials, database: 1 });

  const page = await open(context, statsUrl, "#keys");
  await enter(page, "#credentials", "wrong");
  await texts(page, ".problem").toEqual([expect.stringMatching(/^The password is wrong\./)]);
  await enter(page, "#credentials", credentials);
  await texts(page, ".keys .data").toEqual(keys.map(([, name]) => name));
  await hasFocus(page, "#pattern");
  await page.press(".keys li:first-child button", "Shift");
  for (const [, name, value] of keys) {
    await page.press(":focus", "Enter");
    await texts(page, ".value .data").toEqual([name, ...value]);
    await page.press(":focus", "ArrowDown");
  }
  await page.press(".value .more button", "Enter");
  await texts(page, ".value td:last-child").toEqual(numbers);
  await hasFocus(page, ".value .contents");

  // Search reads the open key and the databases again, also if the key is not among the results.
  await postCommands(statsUrl, [["SET", "zz-list", "replaced"]], { credentials });
  await postCommands(statsUrl, [["SET", "first", "key"]], { credentials, database: 20 });
  await enter(page, "#pattern", "json");
  await texts(page, ".value .data").toEqual(["zz-list", "replaced"]);
  await texts(page, "#database :last-child").toEqual(["20"]);
  await page.click("a[href='#overview']");
  await texts(page, ".value").toEqual([]);
  await postCommands(statsUrl, [["DEL", "zz-list"]], { credentials });
  await page.evaluate("history.back()");
  await texts(page, ".keys .data").toEqual(["json"]);
  await holds(page, "document.getElementById('pattern').value === 'json'");
  await texts(page, ".value > *").toEqual(["zz-list", "The key has expired or has been deleted."]);
  await page.setViewportSize({ width: 360, height: 700 });
  await fitsWidth(page);
  await enter(page, "#pattern", '"bin\\xff\\x00"');
  await texts(page, ".keys .data").toEqual(['"bin\\xff\\x00"']);
  await enter(page, "#pattern", "nothing*");
  await texts(page, "[aria-label=Keys] .more").toEqual(["0 keys"]);
  await page.fill("#pattern", "");
  await page.selectOption("#type", "ReJSON-RL");
  await texts(page, ".keys button").toEqual(["jsonJSON"]);
  await page.selectOption("#type", "");
  await page.selectOption("#database", "1");
  await texts(page, "[aria-label=Keys] .more").toEqual([expect.stringMatching(/^\d+ keys so far/)]);
  await expect
    .poll(() =>
      page.evaluate(
        "document.querySelector('.more button')?.click(), document.querySelectorAll('.keys li').length",
      ),
    )
    .toBe(300);

  await page.click("a[href='#commands']");
  await run(page, "dbsize", "(integer) 300");
  await run(page, "select 0", "OK");
  await run(page, `GET '${markup}'`, JSON.stringify(markup));
  await run(page, "MULTI", "OK");
  await run(page, "INCR n", "QUEUED");
  expect((await postCommands(statsUrl, [["EXISTS", "n"]], { credentials })).body).toBe(":0\r\n");
  await run(page, 'GET "bin\\xff\\x00"', "QUEUED");
  await run(page, "EXEC", '1) (integer) 1\n2) "\\x80\\n"');
  await run(page, "SUBSCRIBE news", expect.stringContaining("SUBSCRIBE was not run"));
  await enter(page, "#command", `CONFIG SET masterauth "${credentials}"`);
  await texts(page, ".terminal:has([aria-busy=false]) .transcript > :last-child").toEqual([
    "db0> CONFIG SET masterauth (redacted)OK",
  ]);
  await page.press("#command", "ArrowUp");
  await expect.poll(() => page.evaluate("document.activeElement.value")).toBe("SUBSCRIBE news");

  // Redis's reply, so that the entry does not depend on the speed of the machine.
  const entry = `*2\r\n*6\r\n:8\r\n:1700000000\r\n:12000\r\n*1\r\n$6\r\nDBSIZE\r\n$3\r\n?:0\r\n$10\r\nstrict-log\r\n*6\r\n:7\r\n:1700000000\r\n:25000\r\n*2\r\n$4\r\nKEYS\r\n$4\r\n<b> \r\n$11\r\n127.0.0.1:5\r\n$3\r\n<i>\r\n`;
  await page.click("a[href='#slowlog']");
  await texts(page, "[aria-label='Slow log'] :is(.placeholder, thead)").toHaveLength(1);
  await page
    .context()
    .route("**/console/commands", (route) =>
      route.fulfill({ contentType: "text/plain", body: entry }),
    );
  await page.click("[aria-label='Slow log'] button");
  await texts(page, "main td:not(:first-child)").toEqual([
    ...["12 ms", "DBSIZE", "Raft log"],
    ...["25 ms", 'KEYS "<b> "', "127.0.0.1:5<i>"],
  ]);
  await texts(page, "[aria-label='Slow log'] > :last-child").toEqual([
    expect.stringMatching(/^“Raft log” marks/),
  ]);
  await holds(page, "document.querySelector('td.data').offsetWidth > 280");
  await fitsWidth(page);
});

it("the console follows a cluster with ring and strict databases while its members die", async (context) => {
  const cluster = await startCluster({
    places: places(3),
    flags: ["--strict", "1", "--console-data", "yes"],
    // The browser competes with the members for the cores.
    runOf: () => ({ env: { RINGLET_GROUP_ELECTION: "750" } }),
  });
  await cluster.ready();
  const { members } = cluster;
  const { strict } = JSON.parse(await members[0]!.page("/ring"));
  const leaderAddress = strict.members.find(
    ({ place }: { place: string }) => place === strict.leader,
  )?.address;
  const [viewed, first, second] = members.toSorted(
    (a, b) =>
      Number(leaderAddress?.endsWith(`:${a.peerPort}`)) -
      Number(leaderAddress?.endsWith(`:${b.peerPort}`)),
  );
  await first!.send(["RPOPLPUSH", "waiting", "active"]);
  const page = await open(context, viewed!.statsUrl);
  await texts(page, "[aria-label=Growth] :is(p, dt, dd)").toEqual([
    expect.stringMatching(/^Capacity of the ring databases: .* One more member adds no capacity/),
    expect.stringMatching(/span hash tags: 1, counted on 3 members/),
    "RPOPLPUSH",
    "1",
    expect.stringContaining("about half of them will fail"),
  ]);
  await texts(page, ".health").toEqual([
    expect.stringMatching(/^Healthy: all 3 members of the ring are up, and .* leads/),
  ]);
  await texts(page, "[data-label=Role]").toContainEqual(expect.stringMatching(/^leader/));
  // The viewed member is a follower. It gets the lag from the leader, and the memory from each member.
  await texts(page, "[data-label=Lag]").toEqual(["none", "none", "none"]);
  await texts(page, "[data-label=Process]").toEqual(Array(3).fill(expect.stringMatching(/MiB$/)));

  await texts(page, ".member th").toEqual(
    members.map(({ port }) => expect.stringContaining(`127.0.0.1:${port}`)),
  );
  const otherConsoles = members
    .filter((each) => each !== viewed)
    .map(({ statsUrl }) => `${statsUrl}/`);
  expect(
    await page.evaluate("[...document.querySelectorAll('.member a')].map((a) => a.href)"),
  ).toEqual(otherConsoles);

  await first!.kill();
  const degraded =
    "Degraded: 1 of 3 members is down, but every key still has a quorum and the strict databases still have a leader.";
  await texts(page, ".health p").toEqual([
    degraded,
    expect.stringMatching(`^Availability: cannot lose any member .*:${first!.port} is down`),
    expect.stringMatching(/^Data: /),
  ]);
  const status = () => runInProcess(["status", "--stats", new URL(viewed!.statsUrl).host]);
  await expect.poll(async () => (await status()).stdout.replaceAll("\n", " ")).toContain(degraded);
  await texts(page, ".member:has(.bad) [data-label=Role]").toEqual([expect.stringMatching(/^–/)]);
  await texts(page, ".arc.bad title").toEqual([expect.stringContaining(`:${first!.port} in`)]);
  for (const database of [0, 1]) {
    expect((await postCommands(viewed!.statsUrl, [["SET", "k", "v"]], { database })).body).toBe(
      "+OK\r\n",
    );
  }
  await texts(page, ".member:has(.bad) [data-label=Lag]").toEqual([
    expect.stringMatching(/1 write$/),
  ]);
  await page.setViewportSize({ width: 360, height: 700 });
  await fitsWidth(page);
  await holds(
    page,
    "[...document.querySelectorAll('.member > *')].every((cell) => cell.scrollWidth <= cell.clientWidth)",
  );
  // The banner of a degraded cluster is long, and the input must be visible below it.
  await page.click("a[href='#commands']");
  await holds(
    page,
    "document.getElementById('command')?.getBoundingClientRect().bottom + scrollY < innerHeight",
  );
  await page.click("a[href='#overview']");

  await second!.kill();
  await texts(page, ".health").toEqual([
    expect.stringMatching(/^Unavailable: 2 of 3 members are down.*not ready/),
  ]);
  await viewed!.kill();
  await texts(page, ".health").toEqual([
    expect.stringMatching(/^Unknown: the node .* is not responding/),
  ]);
  await texts(page, ".health a").toEqual(otherConsoles);
  await texts(page, ".stale .member").toHaveLength(3);
});
