//! A try that arrives after a later one of its call was refused. SDKs number their tries in headers.

use aws_sdk_dynamodb::config::interceptors::BeforeTransmitInterceptorContextMut;
use aws_sdk_dynamodb::config::{ConfigBag, Intercept, RuntimeComponents};
use aws_sdk_dynamodb::error::{BoxError, ProvideErrorMetadata};
use aws_sdk_dynamodb::types::{Delete, ParameterizedStatement, TransactWriteItem};
use stator_e2e::client::{client, make_table};
use stator_e2e::site::Site;
use stator_e2e::writers::{PK, number};

/// Makes a request the try with this number, of one call.
#[derive(Debug)]
struct Try(u32);

impl Intercept for Try {
    fn name(&self) -> &'static str {
        "Try"
    }

    fn modify_before_transmit(
        &self,
        context: &mut BeforeTransmitInterceptorContextMut<'_>,
        _: &RuntimeComponents,
        _: &mut ConfigBag,
    ) -> Result<(), BoxError> {
        let headers = context.request_mut().headers_mut();
        headers.insert("amz-sdk-invocation-id", "the-call");
        headers.insert("amz-sdk-request", format!("attempt={}; max=3", self.0));
        Ok(())
    }
}

#[tokio::test]
async fn a_try_does_nothing_after_its_client_was_answered_that_nothing_was_done() {
    let site = Site::new();
    let node = site.start().await;
    let client = client(&node);
    make_table(&client, "orders", PK, None).await;
    let delete = Delete::builder().table_name("orders").key(PK.name, number(0));
    let delete = delete.condition_expression("attribute_exists(pk)").build().unwrap();
    let by_items = client.transact_write_items().client_request_token("t");
    let by_items = by_items.transact_items(TransactWriteItem::builder().delete(delete).build());
    let update =
        ParameterizedStatement::builder().statement("UPDATE orders SET a = 1 WHERE pk = 0");
    let by_statements = client.execute_transaction().client_request_token("t");
    let by_statements = by_statements.transact_statements(update.build().unwrap());
    let send = async |number| {
        let items = by_items.clone().customize().interceptor(Try(number)).send().await;
        let statements = by_statements.clone().customize().interceptor(Try(number)).send().await;
        [items.err().map(|it| it.meta().clone()), statements.err().map(|it| it.meta().clone())]
            .map(|error| error.and_then(|it| it.code().map(str::to_owned)))
    };

    let cancelled = Some("TransactionCanceledException".to_owned());
    assert_eq!(send(2).await, [cancelled.clone(), cancelled]);
    let put = client.put_item().table_name("orders").item(PK.name, number(0));
    put.send().await.unwrap();
    let unavailable = Some("ServiceUnavailable".to_owned());
    assert_eq!(send(1).await, [unavailable.clone(), unavailable]);
    let get = client.get_item().table_name("orders").key(PK.name, number(0));
    assert_eq!(get.consistent_read(true).send().await.unwrap().item.unwrap().len(), 1);
    site.assert_no_panic();
}
