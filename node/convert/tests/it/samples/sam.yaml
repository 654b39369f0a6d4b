Transform: AWS::Serverless-2016-10-31
Parameters:
  Stage: {Type: String, Default: dev}
Mappings:
  Units:
    dev: {Read: "5"}
    prod: {Read: 500}
Conditions:
  IsProd: !Equals [!Ref Stage, prod]
Resources:
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub ${AWS::StackName}-${Stage}-orders
      AttributeDefinitions:
        - {AttributeName: id, AttributeType: N}
      KeySchema:
        - {AttributeName: id, KeyType: HASH}
      ProvisionedThroughput:
        ReadCapacityUnits: !FindInMap [Units, !Ref Stage, Read]
        WriteCapacityUnits: 5
      DeletionProtectionEnabled: !If [IsProd, true, !Ref AWS::NoValue]
      StreamSpecification: {StreamViewType: NEW_IMAGE}
      TimeToLiveSpecification: {AttributeName: expires, Enabled: "True"}
      SSESpecification: {SSEEnabled: true, KMSMasterKeyId: !ImportValue key}
      Tags:
        - {Key: version, Value: 1.10}
  Sessions:
    Type: AWS::Serverless::SimpleTable
  Audit:
    Type: AWS::Serverless::SimpleTable
    Condition: IsProd
    Properties:
      TableName: !Join ["-", [!Ref Orders, audit]]
      PrimaryKey: {Name: at, Type: Number}
      Tags: {team: shop}
  Ship:
    Type: AWS::Serverless::Function
    Properties:
      Events:
        Changes:
          Type: DynamoDB
          Properties:
            Stream: !GetAtt Orders.StreamArn
            StartingPosition: LATEST
            BatchSize: 10
            FilterCriteria:
              Filters:
                - Pattern: '{"eventName": ["INSERT"]}'
