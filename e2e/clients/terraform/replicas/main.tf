# A global table, as it is written for AWS. Endpoint, region and credentials come from the environment.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

provider "aws" {
  # There is no STS, no IAM and no EC2.
  skip_credentials_validation = true
  skip_requesting_account_id  = true
  skip_metadata_api_check     = true
}

variable "regions" { type = set(string) }
variable "stage" { type = string }

resource "aws_dynamodb_table" "orders" {
  name             = "orders"
  hash_key         = "k"
  billing_mode     = "PAY_PER_REQUEST"
  stream_enabled   = true
  stream_view_type = "NEW_AND_OLD_IMAGES"
  tags             = { stage = var.stage }

  attribute {
    name = "k"
    type = "S"
  }

  attribute {
    name = "v"
    type = "S"
  }

  global_secondary_index {
    name            = "by-value"
    hash_key        = "v"
    projection_type = "ALL"
  }

  ttl {
    enabled        = true
    attribute_name = "expires"
  }

  dynamic "replica" {
    for_each = var.regions

    content {
      region_name            = replica.value
      propagate_tags         = true
      point_in_time_recovery = true
    }
  }
}

output "streams" {
  value = { for replica in aws_dynamodb_table.orders.replica : replica.region_name => replica.stream_arn }
}
