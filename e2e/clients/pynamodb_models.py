"""Transactions of an unmodified PynamoDB, over two tables. The endpoint comes in AWS_ENDPOINT_URL."""

import os
import sys

import pynamodb
from pynamodb.attributes import NumberAttribute, UnicodeAttribute, VersionAttribute
from pynamodb.connection import Connection
from pynamodb.exceptions import TransactWriteError
from pynamodb.models import Model
from pynamodb.transactions import TransactGet, TransactWrite

ENDPOINT = os.environ["AWS_ENDPOINT_URL"]
CONNECTION = Connection(host=ENDPOINT)
CHECKS = 0


class Account(Model):
    """PynamoDB guards its version in each write."""

    class Meta:
        table_name = "Accounts"
        host = ENDPOINT

    owner = UnicodeAttribute(hash_key=True)
    balance = NumberAttribute()
    version = VersionAttribute()


class Receipt(Model):
    class Meta:
        table_name = "Receipts"
        host = ENDPOINT

    number = NumberAttribute(hash_key=True)


def check(what, actual, expected):
    """Counts a comparison and ends the program if it fails."""
    global CHECKS
    CHECKS += 1
    if actual != expected:
        sys.exit(f"{what}:\n  expected {expected!r}\n  answered {actual!r}")


def transfer(number, source, target, **options):
    with TransactWrite(connection=CONNECTION, **options) as transaction:
        transaction.update(
            source,
            actions=[Account.balance.add(-70)],
            condition=Account.balance >= 70,
            return_values="ALL_OLD",
        )
        transaction.update(target, actions=[Account.balance.add(70)])
        transaction.save(Receipt(number), condition=Receipt.number.does_not_exist())
        transaction.condition_check(Account, "frozen", condition=Account.owner.does_not_exist())


def read():
    """Both accounts, and which receipts there are, at one moment."""
    with TransactGet(connection=CONNECTION) as transaction:
        accounts = [transaction.get(Account, owner) for owner in ["ann", "bob"]]
        receipts = [transaction.get(Receipt, number) for number in [1, 2]]
    numbers = []
    for receipt in receipts:
        try:
            numbers.append(receipt.get().number)
        except Receipt.DoesNotExist:
            pass
    return [account.get() for account in accounts], numbers


def main():
    for model in [Account, Receipt]:
        model.create_table(read_capacity_units=1, write_capacity_units=1, wait=True)
    with TransactWrite(connection=CONNECTION) as transaction:
        transaction.save(Account("ann", balance=100))
        transaction.save(Account("bob", balance=0))

    # Each try has objects of its own, because a transaction raises their versions.
    for accounts, _ in [read(), read()]:
        transfer(1, *accounts, client_request_token="first")
    accounts, _ = read()
    try:
        transfer(2, *accounts)
    except TransactWriteError as error:
        # PynamoDB sends checks first, then deletes, puts and updates.
        reasons = error.cancellation_reasons
        check("reasons", [it and it.code for it in reasons], [None, None, "ConditionalCheckFailed", None])
        check("item of the reason", Account.from_raw_data(reasons[2].raw_item).balance, 30)
    else:
        sys.exit("an account was overdrawn")

    accounts, receipts = read()
    check("accounts", [(it.balance, it.version) for it in accounts], [(30, 2), (70, 2)])
    check("receipts", receipts, [1])
    with TransactWrite(connection=CONNECTION) as transaction:
        for account in accounts:
            transaction.delete(account)
    check("accounts left", list(Account.scan(consistent_read=True)), [])
    print(f"PynamoDB {pynamodb.__version__}: {CHECKS} checks passed")


main()
