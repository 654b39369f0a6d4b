"""LangChain's DynamoDBVectorStore makes its table and its index, and adds, finds and deletes texts."""

import time

import boto3
from langchain_aws.vectorstores import DynamoDBVectorStore
from langchain_core.embeddings import DeterministicFakeEmbedding

TEXTS = [f"text {number}" for number in range(60)]


def until(condition):
    """An index is eventually consistent."""
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline


store = DynamoDBVectorStore(
    table_name="texts",
    embedding=DeterministicFakeEmbedding(size=384),
    client=boto3.client("dynamodb"),
)
ids = store.add_texts(TEXTS, metadatas=[{"length": len(text)} for text in TEXTS])
until(lambda: len(store.similarity_search("any", k=100)) == len(TEXTS))
(first, score), _ = store.similarity_search_with_score("text 7", k=2)
assert (first.page_content, first.metadata, first.id) == ("text 7", {"length": 6}, ids[7]), first
assert abs(score) < 1e-6, score
assert store.as_retriever().invoke("text 8")[0].page_content == "text 8"
assert store.get_by_ids([ids[9]])[0].page_content == "text 9"
store.delete([ids[7]])
until(lambda: store.similarity_search("text 7", k=1)[0].page_content != "text 7")
print("all checks passed")
