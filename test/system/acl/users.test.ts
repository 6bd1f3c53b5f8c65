// ACL users as applications and operators meet them, in every mode.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { connect, MODE_NAMES, MODES, startAll, startOne, threeMembers } from "./nodes.ts";

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), "ringlet-acl-"));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

describe.each(MODE_NAMES)("on %s", (mode) => {
  it("rules hold at every member, and changes reach open connections", async () => {
    const nodes = await MODES[mode]();
    const admin = connect(nodes[0]!).send;
    const rules = "on >pw ~app:* %R~shared:* %W~log:* ~*:glob &news +@all -@admin -lpop";
    expect(await admin(`ACL SETUSER app ${rules} (+lpop ~queue)`)).toBe("OK");
    await admin("SET shared:1 value");
    for (const node of nodes) {
      const { send } = connect(node, "app", "pw");
      expect(await send("ACL WHOAMI")).toBe("app");
      for (const key of ["app:1", "log:1", "a:glob"]) expect(await send(`SET ${key} 1`)).toBe("OK");
      expect(await send("MGET app:1 shared:1")).toEqual(["1", "value"]);
      expect(await send("LPOP queue")).toBeNull();
      const lines = [
        "SET shared:1 x",
        "GET log:1",
        "SET log:1 x GET",
        "MGET app:1 log:1",
        "GET ap",
      ];
      for (const line of [...lines, "MSET app:1 1 other 1", "LPOP app:1", "FLUSHALL", "KEYS *"]) {
        expect(await send(line), line).toMatch(/^NOPERM/);
      }
      const script = "redis.call('SET', KEYS[1], 'x') return redis.pcall('PUBLISH', ARGV[1], 'm')";
      expect(await send("EVAL", script, "1", "app:2", "news")).toBe(0);
      expect(await send("EVAL", script, "1", "app:2", "other")).toMatch(/^NOPERM .* channel/);
      await send("MULTI");
      await send("EVAL", "return redis.pcall('LPOP', KEYS[1])", "1", "app:list");
      expect(String(await send("EXEC"))).toMatch(/NOPERM .* key/);
      expect(await send("FT.CREATE all SCHEMA f TAG")).toMatch(/^NOPERM/);
    }

    const last = nodes.at(-1)!;
    const [idle, blocked, kept, subscriber, queued] = [0, 1, 2, 3, 4].map(() =>
      connect(last, "app", "pw"),
    );
    expect(await idle!.send("FT.CREATE own ON HASH PREFIX 1 app: SCHEMA f TAG")).toBe("OK");
    expect(await idle!.send("FT.SEARCH own *")).toEqual([0]);
    await subscriber!.redis.subscribe("news");
    await queued!.send("MULTI");
    await queued!.send("SET app:1 late");
    void blocked!.send("BLPOP app:empty 0");
    const popped = kept!.send("BLPOP a:list:glob 0");
    const observer = connect(last).send;
    await expect.poll(() => observer("INFO clients")).toContain("blocked_clients:2");
    await admin("ACL SETUSER app resetkeys ~*:glob resetchannels");
    await Promise.all([blocked!.closed, subscriber!.closed]);
    expect(await idle!.send("GET app:1")).toMatch(/^NOPERM/);
    expect(await queued!.send("EXEC")).toMatch(/^EXECABORT .*NOPERM/);
    expect(await admin("GET app:1")).toBe("1");
    await admin("LPUSH a:list:glob job");
    expect(await popped).toEqual(["a:list:glob", "job"]);

    expect(await admin("ACL DELUSER app nobody")).toBe(1);
    await idle!.closed;
    expect(await observer("AUTH app pw")).toMatch(/^WRONGPASS/);
    expect(await observer("ACL LOG 1")).toEqual([expect.arrayContaining(["auth", "app"])]);
  });

  it("the kernel's shortcuts check every key that they read or write", async () => {
    const nodes = await MODES[mode]();
    await connect(nodes[0]!).send("ACL SETUSER app on >pw ~app:* %R~shared:* +@all -pfcount");
    const { send } = connect(nodes[0]!, "app", "pw");
    expect([await send("SADD app:1 1"), await send("SINTER app:1 app:1")]).toEqual([1, ["1"]]);
    for (const line of [
      "SUNION app:1 other",
      "SUNIONSTORE shared:1 app:1",
      "ZUNION 2 app:1 other",
      "SORT app:1 STORE other",
      "SORT_RO app:1 GET other:*",
      "RENAME app:1 other",
      "BITOP NOT app:2 other",
      "PFADD shared:1 x",
      "PFCOUNT app:2",
    ]) {
      expect(await send(line), line).toMatch(/^NOPERM/);
    }
  });

  it("a restricted user's simple commands are not dispatched by the host", async () => {
    const nodes = await MODES[mode]();
    await connect(nodes[0]!).send("ACL SETUSER app on >pw ~app:* +@read +@write");
    const { send } = connect(nodes[0]!, "app", "pw");
    await send("SET app:1 1");
    const { hostCommands } = nodes[0]!.served.dispatcher.statistics;
    const before = hostCommands.total;
    expect([await send("SET app:1 2 EX 100"), await send("GET app:1")]).toEqual(["OK", "2"]);
    expect(hostCommands.total).toBe(before);
  });
});

describe("a cluster", () => {
  it("needs a majority, and a member that missed a change never serves old users", async () => {
    const root = folder();
    const aclFile = join(root, "users.acl");
    writeFileSync(
      aclFile,
      "user default off\nuser admin on >root ~* &* +@all\nuser old on >pw +ping",
    );
    const member = await threeMembers({ requestTimeoutMs: 1000 });
    const start = (at: number) =>
      member(at, { data: join(root, `m${at}`), ...(at === 2 && { aclfile: aclFile }) });
    const nodes = await startAll(start);
    const login = (at: number, line: string) => connect(nodes[at]!).send(`AUTH ${line}`);
    await expect.poll(() => login(0, "old pw")).toBe("OK");
    expect(await connect(nodes[0]!).send("GET key")).toMatch(/^NOAUTH/);

    await nodes[2]!.close();
    const admin = connect(nodes[0]!, "admin", "root").send;
    await expect.poll(() => login(1, "old pw")).toBe("OK");
    expect(await admin("ACL DELUSER old")).toBe(1);
    await nodes[1]!.close();
    expect(await admin("ACL SETUSER new on >pw")).toMatch(/^TRYAGAIN only 1 of 3 members/);
    await nodes[0]!.close();

    nodes[2] = await start(2);
    expect(await login(2, "old pw")).toMatch(/^LOADING .* ACL users/);
    nodes[1] = await start(1);
    await expect.poll(() => login(2, "admin root")).toBe("OK");
    expect(await connect(nodes[2], "admin", "root").send("ACL USERS")).toEqual([
      "admin",
      "default",
    ]);
    expect(readFileSync(join(root, "m1", "ringlet.records"), "latin1")).not.toMatch(/[">]root/);
  });

  it.each([
    ["a ring", { readConsistency: "dc_one", writeConsistency: "dc_one" }],
    ["strict databases", { strict: "all" }],
  ])("runs no command in %s that a member accepted before it knew of users", async (_, options) => {
    const root = folder();
    const member = await threeMembers({ ...options, requestTimeoutMs: 30_000 });
    const start = (at: number) => member(at, at < 2 ? { data: join(root, `m${at}`) } : {});
    const nodes = await startAll(start);
    const { send } = connect(nodes[0]!);
    expect(await send("ACL SETUSER admin on >root ~* +@all")).toBe("OK");
    expect(await send("ACL SETUSER default off")).toBe("OK");
    const keys = () => connect(nodes[0]!, "admin", "root").send("KEYS *");
    const writeAsStranger = () =>
      ["SET early 1", "LPUSH list 1"].map((line) => connect(nodes[2]!).send(line));

    // The member without a data directory restarts beside the others.
    await nodes[2]!.close();
    nodes[2] = await start(2);
    for (const reply of writeAsStranger()) expect(await reply).toMatch(/^NOAUTH|is closed/);

    // It restarts alone, so nothing tells it of the users.
    await Promise.all(nodes.map((node) => node.close()));
    nodes[2] = await start(2);
    expect(await connect(nodes[2]).send("PING")).toBe("PONG");
    const replies = writeAsStranger();
    await expect.poll(() => connect(nodes[2]!).send("CLIENT LIST")).toMatch(/(id=.*){4}/s);
    [nodes[0], nodes[1]] = await Promise.all([start(0), start(1)]);
    for (const reply of replies) expect(await reply).toMatch(/is closed|^(LOADING )?CLUSTERDOWN/);
    await Promise.all(nodes.map((node) => node.ready()));
    expect(await connect(nodes[2], "admin", "root").send("SET allowed 1")).toBe("OK");
    await expect.poll(keys).toEqual(["allowed"]);
  });

  it("does not bring back a deleted user after a member restarts without data", async () => {
    const root = folder();
    const member = await threeMembers({ requestTimeoutMs: 1000 });
    const start = (at: number) => member(at, at === 1 ? {} : { data: join(root, `m${at}`) });
    const nodes = await startAll(start);
    const send = (at: number, line: string) => connect(nodes[at]!).send(line);
    expect(await send(0, "ACL SETUSER bob on >pw")).toBe("OK");
    await nodes[2]!.close();
    expect(await send(0, "ACL DELUSER bob")).toBe(1);
    await Promise.all([nodes[0]!.close(), nodes[1]!.close()]);

    // Only the member that is down knows of the deletion.
    [nodes[1], nodes[2]] = await Promise.all([start(1), start(2)]);
    expect(await send(2, "ACL SETUSER carol")).toMatch(/^LOADING .* ACL users/);
    expect(await send(1, "AUTH bob pw")).toMatch(/^LOADING .* ACL users/);
    nodes[0] = await start(0);
    await expect.poll(() => send(2, "ACL SETUSER carol")).toBe("OK");
    for (const at of [0, 1, 2]) {
      await expect.poll(() => send(at, "ACL USERS")).toEqual(["carol", "default"]);
    }
  });

  it("applies concurrent changes once each, and gives them to a member that joins", async () => {
    const nodes = await startAll(await threeMembers({ requestTimeoutMs: 30_000 }));
    const replies = await Promise.all(
      nodes.flatMap((node, at) =>
        [0, 1, 2].map((n) => connect(node).send(`ACL SETUSER app on >pw (~k${at}${n} +get)`)),
      ),
    );
    expect(new Set(replies)).toEqual(new Set(["OK"]));
    const join = `127.0.0.1:${nodes[0]!.peerAddress!.port}`;
    const [port] = await freePorts(1);
    const joined = await startOne({ join, rack: "r3", dynListen: `127.0.0.1:${port}` });
    await joined.ready();
    const [line] = (await connect(joined).send("ACL LIST")) as string[];
    expect(
      line!
        .match(/~k\d\d/g)!
        .sort()
        .join(""),
    ).toBe("~k00~k01~k02~k10~k11~k12~k20~k21~k22");
  });

  it("refuses changes before all members support them, or if one serves memcached", async () => {
    const member = await threeMembers();
    const nodes = await startAll((at) =>
      member(at, at === 2 ? { formatUpgrade: "postpone", memcachedListen: "127.0.0.1:0" } : {}),
    );
    const admin = connect(nodes[0]!).send;
    expect(await admin("ACL SETUSER app")).toMatch(/^ERR no user was changed: not every member/);
    await connect(nodes[2]!).send("CONFIG SET format-upgrade auto");
    await expect.poll(() => admin("ACL SETUSER app")).toMatch(/a member serves memcached clients/);
    expect(await admin("ACL USERS")).toEqual(["default"]);
  });
});

describe("a standalone node", () => {
  it("stores its users, and reads the ACL file again only after it was edited", async () => {
    const root = folder();
    const options = { data: join(root, "data"), aclfile: join(root, "users.acl") };
    writeFileSync(
      options.aclfile,
      "\ufeff# users\r\n\r\n  USER ann\tON >pw ~* +GET \r\nuser bob\r\n",
    );
    const usersAfter = async (...lines: string[]) => {
      const node = await startOne(options);
      const { send } = connect(node);
      for (const line of lines) await send(line);
      const users = await send("ACL USERS");
      await node.close();
      return users;
    };
    expect(await usersAfter("ACL SAVE", "ACL DELUSER bob")).toEqual(["ann", "default"]);
    expect(readFileSync(options.aclfile, "utf8")).toMatch(/^user ann on \S+ #\w{64} ~\* .*\+get\n/);
    expect(await usersAfter()).toEqual(["ann", "default"]);
    expect(await usersAfter("ACL LOAD")).toEqual(["ann", "bob", "default"]);
    writeFileSync(options.aclfile, "user cy");
    expect(await usersAfter()).toEqual(["cy", "default"]);
    await expect(startOne({ data: options.data, memcachedListen: "127.0.0.1:0" })).rejects.toThrow(
      /ACL users are defined/,
    );
  });

  it("changes nothing for an invalid ACL file, and names the line", async () => {
    const aclFile = join(folder(), "users.acl");
    writeFileSync(aclFile, "user ann");
    const { send } = connect(await startOne({ aclfile: aclFile }));
    writeFileSync(aclFile, "user\u00a0bob\u00a0on");
    expect(await send("ACL LOAD")).toMatch(/users.acl:1: .*no-break spaces/);
    writeFileSync(aclFile, "user bob on +get\u00a0+set");
    expect(await send("ACL LOAD")).toMatch(/users.acl:1: .*no-break spaces/);
    writeFileSync(aclFile, "user bob on >pass\u00a0word +nonsense");
    expect(await send("ACL LOAD")).toMatch(/'\+nonsense': Unknown command[^.]*\. No user/);
    writeFileSync(aclFile, "user bob on >pass\u00a0word nonsense");
    expect(await send("ACL LOAD")).toMatch(/users.acl:1: .*word 5 of the line/);
    writeFileSync(aclFile, "user bob on >two words");
    expect(await send("ACL LOAD")).toMatch(/users.acl:1: .*'\.\.\.'.*word 5 of the line/);
    writeFileSync(aclFile, "user bob\nuser cy on +nonsense");
    expect(await send("ACL LOAD")).toMatch(/users.acl:2: .*'\+nonsense': Unknown command/);
    expect(await send("ACL USERS")).toEqual(["ann", "default"]);
    const confFile = join(folder(), "redis.conf");
    writeFileSync(confFile, 'save ""');
    for (const flags of [[], ["--conf-file", confFile, "--test-conf"]]) {
      const ending = await runInProcess([
        "serve",
        "--aclfile",
        aclFile,
        "--listen",
        "127.0.0.1:0",
        ...flags,
      ]);
      expect(ending).toMatchObject({ code: 2, stderr: expect.stringContaining("users.acl:2:") });
    }
  });

  it("does not start with more users than could be changed afterwards", async () => {
    const aclUsers = Array.from({ length: 30_000 }, (_, at) => `user u${at} on >pw`).join("\n");
    await expect(startOne({ aclUsers })).rejects.toMatchObject({
      code: "BAD_ACL_FILE",
      message: expect.stringContaining("more than 4194304 bytes"),
    });
  });

  it("reads the user lines of a redis.conf, whose default user replaces requirepass", async () => {
    const confFile = join(folder(), "redis.conf");
    writeFileSync(
      confFile,
      'save ""\nrequirepass old\nuser default on >new ~* +@all\n\nuser ann on >pw +ping',
    );
    const node = await startOne({ confFile });
    expect(await connect(node).send("AUTH old")).toMatch(/^WRONGPASS/);
    expect(await connect(node, undefined, "ann:pw").send("PING")).toBe("PONG");
    expect(await connect(node, undefined, "new").send("CONFIG SET requirepass newer")).toBe("OK");
    expect(await connect(node).send("AUTH newer")).toBe("OK");
    await node.set("key", "the application needs no login");
  });

  it("keeps passwords out of the slow log, and answers a user who deletes itself", async () => {
    const node = await startOne();
    const admin = connect(node).send;
    await admin("CONFIG SET slowlog-log-slower-than 0");
    await admin("ACL SETUSER self on >hunter2 +acl");
    expect(JSON.stringify(await admin("SLOWLOG GET"))).not.toContain("hunter2");
    const self = connect(node, "self", "hunter2");
    expect(await self.send("ACL DELUSER self")).toBe(1);
    await self.closed;
  });
});
