# Tables, their recovery and their auto-scaling, as they are written for AWS. Endpoint, region and credentials come from the environment.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

provider "aws" {
  skip_metadata_api_check = true

  default_tags {
    tags = { stage = var.stage }
  }
}

variable "stage" { type = string }
variable "units" { type = number }

resource "aws_dynamodb_table" "orders" {
  name           = "orders"
  hash_key       = "id"
  read_capacity  = var.units
  write_capacity = var.units

  attribute {
    name = "id"
    type = "S"
  }

  attribute {
    name = "customer"
    type = "S"
  }

  point_in_time_recovery {
    enabled                 = true
    recovery_period_in_days = var.units
  }

  global_secondary_index {
    name            = "by-customer"
    hash_key        = "customer"
    projection_type = "ALL"
    read_capacity   = var.units
    write_capacity  = var.units
  }
}

resource "aws_dynamodb_table" "events" {
  name         = "events"
  hash_key     = "id"
  billing_mode = "PAY_PER_REQUEST"

  attribute {
    name = "id"
    type = "S"
  }

  on_demand_throughput {
    max_read_request_units  = var.units
    max_write_request_units = var.units
  }

  warm_throughput {
    read_units_per_second  = 15000
    write_units_per_second = 5000
  }
}

locals {
  scaled = {
    table = { resource = "table/${aws_dynamodb_table.orders.name}", kind = "Read" }
    index = { resource = "table/${aws_dynamodb_table.orders.name}/index/by-customer", kind = "Write" }
  }
}

resource "aws_appautoscaling_target" "orders" {
  for_each           = local.scaled
  service_namespace  = "dynamodb"
  resource_id        = each.value.resource
  scalable_dimension = "dynamodb:${each.key}:${each.value.kind}CapacityUnits"
  min_capacity       = var.units
  max_capacity       = 100 * var.units
}

resource "aws_appautoscaling_policy" "orders" {
  for_each           = aws_appautoscaling_target.orders
  name               = "utilization:${each.value.resource_id}"
  policy_type        = "TargetTrackingScaling"
  service_namespace  = each.value.service_namespace
  resource_id        = each.value.resource_id
  scalable_dimension = each.value.scalable_dimension

  target_tracking_scaling_policy_configuration {
    target_value      = 50 + var.units
    scale_in_cooldown = 60

    predefined_metric_specification {
      predefined_metric_type = "DynamoDB${local.scaled[each.key].kind}CapacityUtilization"
    }
  }
}

data "aws_iam_policy_document" "events" {
  statement {
    effect    = "Deny"
    actions   = ["dynamodb:Scan", "dynamodb:DeleteItem"]
    resources = [aws_dynamodb_table.events.arn]

    principals {
      type        = "AWS"
      identifiers = ["arn:aws:iam::000000000000:user/reports-${var.stage}"]
    }
  }
}

resource "aws_dynamodb_resource_policy" "events" {
  resource_arn = aws_dynamodb_table.events.arn
  policy       = data.aws_iam_policy_document.events.json
}

resource "aws_dynamodb_table_export" "orders" {
  table_arn = aws_dynamodb_table.orders.arn
  s3_bucket = "lake"
}

output "manifest" {
  value = aws_dynamodb_table_export.orders.manifest_files_s3_key
}
