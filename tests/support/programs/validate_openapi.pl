#!/usr/bin/perl
# Usage: validate_openapi.pl DESCRIPTION <RESPONSES
# Checks an OpenAPI description and a JSON array of responses (see http_api.py) with JSON::Validator
# (libjson-validator-perl). Prints one line for each violation.
use strict;
use warnings;
use JSON::Validator::Schema::OpenAPIv3;
use Mojo::JSON qw(decode_json);

my $schema = JSON::Validator::Schema::OpenAPIv3->new($ARGV[0]);
my @responses = @{decode_json(do { local $/; <STDIN> })};
# Checking the description takes most of the time, so that is done only if there are no responses.
print "description: $_\n" for @responses ? () : @{$schema->errors};
$schema->coerce({});
for my $response (@responses) {
    my @operation = @$response{qw(method path code)};
    my $body = sub { +{exists => 1, value => $response->{body}, content_type => $response->{type}} };

    print "@operation: undocumented status code\n" unless $schema->parameters_for_response(\@operation);
    print "@operation: $_\n"
        for $schema->validate_response(\@operation, {body => $body, header => $response->{headers}});
}
