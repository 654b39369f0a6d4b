// Transactions of two libraries above the SDK, both unmodified: ElectroDB and DynamoDB-Toolbox. The
// endpoint, the region and the credentials come from the environment.

import { deepStrictEqual, rejects } from "node:assert";
import { CreateTableCommand, DynamoDBClient, waitUntilTableExists } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocumentClient } from "@aws-sdk/lib-dynamodb";
import * as toolbox from "dynamodb-toolbox";
import * as electro from "electrodb";

const client = new DynamoDBClient();
const documents = DynamoDBDocumentClient.from(client);
let checks = 0;

/** Counts a comparison and ends the program if it fails. */
function check(actual, expected) {
  checks += 1;
  deepStrictEqual(actual, expected);
}

/** Creates a table for entities of several kinds. */
async function createTable(TableName) {
  await client.send(
    new CreateTableCommand({
      TableName,
      BillingMode: "PAY_PER_REQUEST",
      AttributeDefinitions: ["pk", "sk"].map((AttributeName) => ({ AttributeName, AttributeType: "S" })),
      KeySchema: [
        { AttributeName: "pk", KeyType: "HASH" },
        { AttributeName: "sk", KeyType: "RANGE" },
      ],
    }),
  );
  await waitUntilTableExists({ client, minDelay: 1, maxDelay: 1, maxWaitTime: 60 }, { TableName });
}

async function electroDb() {
  const table = "Electro";
  await createTable(table);
  const entity = (name, more) =>
    new electro.Entity(
      {
        model: { service: "bank", entity: name, version: "1" },
        attributes: { id: { type: "string" }, ...more },
        indexes: { byId: { pk: { field: "pk", composite: ["id"] }, sk: { field: "sk", composite: [] } } },
      },
      { client: documents, table },
    );
  const bank = new electro.Service({
    account: entity("account", { balance: { type: "number" } }),
    receipt: entity("receipt"),
  });
  const open = ({ account }) => [
    account.create({ id: "ann", balance: 100 }).commit(),
    account.create({ id: "bob", balance: 0 }).commit(),
  ];
  check((await bank.transaction.write(open).go()).canceled, false);

  const transfer = (id) =>
    bank.transaction.write(({ account, receipt }) => [
      account.patch({ id: "bob" }).add({ balance: 70 }).commit(),
      account
        .patch({ id: "ann" })
        .subtract({ balance: 70 })
        .where(({ balance }, { gte }) => gte(balance, 70))
        .commit({ response: "all_old" }),
      receipt.create({ id }).commit(),
      account.check({ id: "frozen" }).where(({ id }, { notExists }) => notExists(id)).commit(),
    ]);
  check((await transfer("1").go({ token: "electro" })).canceled, false);
  check((await transfer("1").go({ token: "electro" })).canceled, false);
  const overdrawn = await transfer("2").go();
  check(overdrawn.canceled, true);
  check(overdrawn.data.map((it) => it.code), ["None", "ConditionalCheckFailed", "None", "None"]);
  check(overdrawn.data[1].item, { id: "ann", balance: 30 });

  const gets = ({ account, receipt }) => [
    ...["ann", "bob"].map((id) => account.get({ id }).commit()),
    ...["1", "2"].map((id) => receipt.get({ id }).commit()),
  ];
  const read = await bank.transaction.get(gets).go();
  const items = [{ id: "ann", balance: 30 }, { id: "bob", balance: 70 }, { id: "1" }, null];
  check(read.data.map((it) => it.item), items);
}

async function dynamoDbToolbox() {
  const { $add, $subtract, ConditionCheck, GetTransaction, PutTransaction, UpdateTransaction } = toolbox;
  const { executeTransactGet, executeTransactWrite, item, number, string } = toolbox;
  await createTable("Toolbox");
  const table = new toolbox.Table({
    name: "Toolbox",
    partitionKey: { name: "pk", type: "string" },
    sortKey: { name: "sk", type: "string" },
    documentClient: documents,
  });
  // With timestamps, two calls with one token would not be the same request.
  const entity = (name, more) =>
    new toolbox.Entity({
      name,
      table,
      timestamps: false,
      schema: item({ id: string().key(), ...more }),
      computeKey: ({ id }) => ({ pk: id, sk: name }),
    });
  const account = entity("account", { balance: number() });
  const receipt = entity("receipt");
  await executeTransactWrite(
    account.build(PutTransaction).item({ id: "ann", balance: 100 }),
    account.build(PutTransaction).item({ id: "bob", balance: 0 }),
  );

  const absent = { attr: "id", exists: false };
  const transfer = (id) => [
    account.build(UpdateTransaction).item({ id: "bob", balance: $add(70) }),
    account
      .build(UpdateTransaction)
      .item({ id: "ann", balance: $subtract(toolbox.$get("balance"), 70) })
      .options({ condition: { attr: "balance", gte: 70 }, returnValuesOnConditionFalse: "ALL_OLD" }),
    receipt.build(PutTransaction).item({ id }).options({ condition: absent }),
    account.build(ConditionCheck).key({ id: "frozen" }).condition(absent),
  ];
  await executeTransactWrite({ clientRequestToken: "toolbox" }, ...transfer("1"));
  await executeTransactWrite({ clientRequestToken: "toolbox" }, ...transfer("1"));
  await rejects(executeTransactWrite(...transfer("2")), ({ CancellationReasons: reasons }) => {
    check(reasons.map((it) => it.Code), ["None", "ConditionalCheckFailed", "None", "None"]);
    check(reasons[1].Item.balance, { N: "30" });
    return true;
  });

  const { Responses } = await executeTransactGet(
    ...["ann", "bob"].map((id) => account.build(GetTransaction).key({ id })),
    ...["1", "2"].map((id) => receipt.build(GetTransaction).key({ id })),
  );
  const items = [{ id: "ann", balance: 30 }, { id: "bob", balance: 70 }, { id: "1" }, undefined];
  check(Responses.map((it) => it.Item), items);
}

await electroDb();
await dynamoDbToolbox();
console.log(`ElectroDB and DynamoDB-Toolbox: ${checks} checks passed`);
