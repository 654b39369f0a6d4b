// The life of a table, with markup and quotes in every name and value.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";

import {
  NASTY,
  call,
  card,
  click,
  close,
  confirm,
  copied,
  dialog,
  download,
  field,
  inspect,
  page,
  redraw,
  run,
  see,
  until,
  upload,
  visit,
} from "./browser.js";

const [PK, SK, GROUP, NOTE] = ["pk", "sk", "group", "note"].map((name) => `${NASTY} ${name}`);
const LONG = "1234567890123456789.0123456789012345678";
const TableName = "walk";
const Key = { [PK]: { S: NASTY }, [SK]: { N: LONG } };
const RICH = {
  ...Key,
  [NOTE]: { S: NASTY },
  ["__proto__"]: { M: { [NASTY]: { L: [{ N: LONG }, { B: "AP8=" }, { NULL: true }] } } },
  constructor: { NS: ["1", LONG] },
  lines: { S: "one\r\ntwo" },
  sets: { BS: ["AP8="] },
};

const describe = async () => (await call("DescribeTable", { TableName })).Table;
const stored = async () => (await call("GetItem", { TableName, Key, ConsistentRead: true })).Item;
const all = async (name = TableName) => (await call("Scan", { TableName: name, ConsistentRead: true })).Items;
const openRich = () => visit(`tables/walk/items?${new URLSearchParams({ item: JSON.stringify(Key) })}`);
const output = (program, script) => execFileSync(program, ["-c", script], { encoding: "utf8" });
const footer = page.locator("footer");

async function editJson(view, change) {
  await click(view);
  await field("Item").fill(change(await field("Item").inputValue()));
}

async function saveSetting(title, change) {
  await until(async () => (await describe()).TableStatus === "ACTIVE");
  await change(card(title));
  await redraw(() => click("Save", card(title)));
}

await run({
  async "a table is created with indexes"() {
    await see("No tables yet");
    await inspect("no-tables");
    await redraw(() => page.keyboard.type("gc"));
    await field("Table name").fill(TableName);
    await field("Partition key").fill(PK);
    await field("Sort key").fill(SK);
    await field("Type of the sort key").selectOption("N");
    await click("Add index");
    await page.keyboard.type("by-group");
    await field("Index partition key").fill(GROUP);
    await click("Add index");
    await page.keyboard.type("by-rank");
    await field("Kind").last().selectOption("local");
    await field("Index sort key").last().fill("rank");
    await field("Billing").selectOption("PROVISIONED");
    await field("Class").selectOption("STANDARD_INFREQUENT_ACCESS");
    await inspect("create");
    await click("Show as manifest");
    const read = "import json, sys, yaml; print(json.dumps(yaml.safe_load(sys.stdin)))";
    const { spec } = JSON.parse(execFileSync("python", ["-c", read], { input: await copied() }));
    assert.deepEqual(spec.attributeDefinitions[1], { attributeName: SK, attributeType: "N" });
    await click("Create table");
    await see("No items here");
    const table = await describe();
    assert.equal(table.GlobalSecondaryIndexes[0].ProvisionedThroughput.ReadCapacityUnits, 100);
    assert.equal(table.LocalSecondaryIndexes[0].KeySchema[0].AttributeName, PK);
    assert.equal(table.TableClassSummary.TableClass, "STANDARD_INFREQUENT_ACCESS");
  },

  async "its settings change"() {
    await visit("tables/walk/settings");
    await saveSetting("Capacity", (it) => field("Billing", it).selectOption("PAY_PER_REQUEST"));
    await saveSetting("Stream", (it) => it.getByRole("combobox").selectOption("NEW_AND_OLD_IMAGES"));
    await saveSetting("Point-in-time recovery", (it) => it.getByRole("checkbox").check());
    await saveSetting("Contributor Insights", (it) => it.getByRole("combobox").selectOption("ENABLED"));
    await saveSetting("Time to live", (it) =>
      it
        .getByRole("textbox")
        .fill(NASTY)
        .then(() => it.getByRole("checkbox").check()),
    );
    await saveSetting("Tags", (it) => click("Add tag", it).then(() => field("Key", it).fill("team")));
    await click("Add index");
    await field("Index name").fill("later");
    await field("Index partition key").fill("later");
    await confirm("Create");
    await see("Active", page.getByRole("row", { name: "later" }));
    await inspect("settings");
    await until(async () => (await describe()).TableStatus === "ACTIVE");
    await click("Delete", page.getByRole("row", { name: "later" }));
    await confirm("Delete");
    await until(async () => (await describe()).TableStatus === "ACTIVE");
    await click("Add vector index");
    await field("Index name").fill("similar");
    await field("Vector attribute").fill("embedding");
    await field("Dimensions").fill("3");
    await click("Add attribute for conditions");
    await page.keyboard.type("language");
    await inspect("vector-index");
    await confirm("Create");
    await see("Active", page.getByRole("row", { name: /similar.*embedding \(3\) Cosine language/ }));
    await until(async () => (await describe()).TableStatus === "ACTIVE");
    await click("Delete", page.getByRole("row", { name: "similar" }));
    await confirm("Delete");
    await click("Show as manifest");
    const manifest = await copied();
    for (const part of ["PAY_PER_REQUEST", "key: team", "timeToLive", "contributorInsights: ENABLED"])
      assert.ok(manifest.includes(part), manifest);
    assert.ok(!manifest.includes("later"), manifest);
  },

  async "a file of a spreadsheet is loaded, but for its bad rows"() {
    await visit("tables/walk");
    const good = Array.from({ length: 120 }, (_, at) => [NASTY, at, at % 2 ? NASTY : "even", `${NASTY} ${at % 10}`]);
    const rows = [[PK, SK, GROUP, NOTE], ["a", NASTY, "", ""], ["a", 1, "x".repeat(3000), ""], ...good];
    await upload(
      "\ufeff" + rows.map((row) => row.map((it) => `"${String(it).replaceAll('"', '""')}"`).join(";")).join("\r\n"),
      "Wrote 120 items",
    );
    assert.deepEqual(await dialog.locator("td:first-child").allInnerTexts(), ["2", "3"]);
    await inspect("upload");
    await close();
    for (const [step, text] of [
      ["Next", "Page 2: 50 items"],
      ["Next", "Page 3: 20 items"],
      ["Previous", "Page 2: 50 items"],
    ]) {
      await click(step);
      await see(text);
    }
  },

  async "a query has a link, its units and its code"() {
    await field("Operation").selectOption("Query");
    await field(`${PK} (partition key)`).fill(NASTY);
    await field("Condition").selectOption("between");
    await field(`${SK} (sort key)`).fill("10");
    await field("And").fill("39");
    await field("Descending").check();
    await field("Consistent").check();
    await click("Add filter");
    await field("Attribute").fill(NOTE);
    await field("Value").fill(`${NASTY} 7`);
    await redraw(() => page.keyboard.press("Enter"));
    await visit(page.url().split("#/")[1]);
    await see("3 items of 30 examined");
    assert.deepEqual(await page.locator("td:nth-child(3)").allInnerTexts(), ["37", "27", "17"]);
    await see(/^[1-9] units$/, footer);
    await inspect("query");
    await click("AWS CLI");
    await inspect("code");
    assert.equal(JSON.parse(output("sh", await copied())).Count, 3);
    await field("Read from").selectOption("by-group");
    await field(`${GROUP} (partition key)`).fill(NASTY);
    await until(async () => (await call("Scan", { TableName, IndexName: "by-group" })).Count === 120);
    await click("Run");
    await see("12 items of 60 examined");
  },

  async "an item keeps its digits and types through all views"() {
    await click("Create item");
    await editJson("DynamoDB JSON", () => JSON.stringify(RICH));
    await click("Plain JSON");
    await click("Form");
    await inspect("editor");
    await confirm("Save");
    assert.deepEqual(await stored(), RICH);
    await call("DeleteItem", { TableName, Key });
    await click("Earlier");
    await click("boto3", page.getByRole("row", { name: "PutItem" }));
    output("python", await copied());
    assert.deepEqual(await stored(), RICH);
    await openRich();
    await editJson("Plain JSON", (text) => text.replace('"lines"', `"more": -${LONG}, "renamed"`));
    await confirm("Save");
    const { lines, ...others } = RICH;
    assert.deepEqual(await stored(), { ...others, renamed: lines, more: { N: `-${LONG}` } });
  },

  async "a change made meanwhile is not overwritten"() {
    const theirs = { ...RICH, [NOTE]: { S: "theirs" } };
    const interfere = () => call("PutItem", { TableName, Item: theirs });
    const atTheLastMoment = () => page.route("**/UpdateItem", (route) => interfere().then(() => route.continue()), { times: 1 });
    for (const [when, added] of [
      [interfere, 0],
      [atTheLastMoment, 0],
      [atTheLastMoment, 500],
    ]) {
      await call("PutItem", { TableName, Item: RICH });
      await openRich();
      await field(`Value of ${NOTE}`).fill("mine");
      await editJson(
        "Plain JSON",
        (text) => `{${Array.from({ length: added }, (_, at) => `"a${at}": 1,`).join("")}${text.slice(1)}`,
      );
      await when();
      await click("Save");
      await see("another client has changed");
      assert.deepEqual(await stored(), theirs);
    }
    await click("Duplicate");
    await click("Save", dialog);
    await see("An item with this key exists");
  },

  async "an item of 400 KB is edited"() {
    const text = `${NASTY}\n`.repeat(Math.floor(409_400 / Buffer.byteLength(`${NASTY}\n`)));
    await call("PutItem", { TableName, Item: { ...Key, text: { S: text } } });
    await openRich();
    await field("Value of text").press("Control+End");
    await page.keyboard.type("!");
    await click("Plain JSON");
    await confirm("Save");
    assert.ok((await stored()).text.S === `${text}!`);
    await call("PutItem", { TableName, Item: RICH });
  },

  async "a stream shows old and new, and the key is hot"() {
    await visit("tables/walk/stream");
    await see("Waiting for changes");
    await call("PutItem", { TableName, Item: { ...RICH, [NOTE]: { S: `new ${NASTY}` } } });
    await see(`new ${NASTY}`, page.locator("ins"));
    assert.deepEqual(await page.locator("article").first().locator("del").allInnerTexts(), [NASTY]);
    await inspect("stream");
    await visit("tables/walk/live");
    await see(`${NASTY} · ${LONG}`, card("Hottest keys").locator("tbody tr").first());
  },

  async "statements are run and remembered, and a link runs none"() {
    const where = `FROM walk WHERE "${PK.replaceAll('"', '""')}" = '${NASTY.replaceAll("'", "''")}' AND "${SK.replaceAll('"', '""')}"`;
    await visit(`partiql?${new URLSearchParams({ statement: `DELETE ${where} = 0` })}`);
    assert.equal((await all()).length, 121);
    await click("Run");
    await see("has succeeded");
    await field("Statement").fill(`SELECT * ${where} > 117;`);
    await page.keyboard.press("Control+Enter");
    await see("Page 1: 3 items");
    await inspect("partiql");
    await visit("partiql");
    await card("History").getByText("DELETE").click();
    assert.equal(await field("Statement").inputValue(), `DELETE ${where} = 0`);
  },

  async "deleted items come back from a download"() {
    await visit("tables/walk");
    const [before, typed, csv] = [await all(), await download("dynamodb-json"), await download("csv")];
    assert.equal(JSON.parse(await download("json")).length, 120);
    assert.ok(csv.includes(`,${LONG},`) && csv.startsWith(`\ufeff"'=`) && !/(^|,)"?=/m.test(csv), csv);
    await field("Select all").check();
    await field("Select item 2").uncheck();
    await click("Delete 49 items");
    await confirm("Delete");
    assert.equal((await all()).length, 71);
    await upload(typed, "Wrote 120 items");
    assert.deepEqual(await all(), before);
  },

  async "a second on the timeline is restored"() {
    const [before, second] = [await all(), Math.ceil(Date.now() / 1e3)];
    await visit("tables/walk/backups");
    await click("Create backup");
    await confirm("Back up");
    await see("Available");
    await until(() => Date.now() / 1e3 > second + 1.2);
    await call("DeleteItem", { TableName, Key });
    await until(async () => (await field("Timeline").getAttribute("max")) > second);
    await field("Timeline").fill(String(second + 1));
    await field("Timeline").press("ArrowLeft");
    await inspect("timeline");
    await click("Restore this second");
    await see("Page 1: 50 items");
    assert.deepEqual(await all("walk-restored"), before);
  },

  async "a deleted table comes back from its backup"() {
    await visit("tables/walk/settings");
    await click("Delete table");
    await page.keyboard.type("wlak\n");
    await see("That is not the name");
    await dialog.getByRole("textbox").fill("walk");
    await confirm("Delete");
    await until(async () => !(await call("ListTables", {})).TableNames.includes("walk"));
    await visit("tables/walk");
    await see("Check the name");
    await visit("backups");
    await inspect("backups");
    await click("Restore", page.getByRole("row", { name: /walk-2.*Never/ }));
    await field("New table").fill("walk");
    await confirm("Restore");
    await see("Page 1: 50 items");
    assert.deepEqual(await all(), await all("walk-restored"));
  },
});
