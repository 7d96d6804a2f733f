# Forwards a call of one of Pacemaker's tools to the node: "cluster-tool" of the control API (runtime/protocol/control/schema.ts). What the node does
# not run goes to the program. runtime/pacemaker-tools/relay.ts does the same where there is no Perl.
#
# It loads no module, not even "strict": the module Socket alone takes eight times as long as everything else. So all texts go as bytes in
# hexadecimal, and the numbers of Linux stand here.

my $PF_UNIX = 1;
my $SOCK_STREAM = 1;

my ($javascript, $program, $tool, @words) = @ARGV;
my $path = $ENV{SYSTOLE_SOCKET} || '/run/systole/control.sock';

# The rule of escapeControls in runtime/model/one-line.ts.
sub escaped {
  my ($text) = @_;
  utf8::decode($text);
  $text =~ s/([\x00-\x08\x0b-\x1f\x7f-\x9f\x{61c}\x{200e}\x{200f}\x{2028}-\x{202e}\x{2066}-\x{2069}\x{fffe}\x{ffff}])/sprintf('\\u%04x', ord $1)/ge;
  utf8::encode($text);
  return $text;
}

sub fail {
  my ($text) = @_;
  print STDERR escaped("$tool: $text\n");
  exit 102;
}

sub run_program {
  exec $javascript, $program, $tool, @words;
  fail("$javascript cannot be started: $!");
}

sub hex_text { return '"' . unpack('H*', $_[0]) . '"' }

socket(my $node, $PF_UNIX, $SOCK_STREAM, 0) or fail("no socket: $!");
connect($node, pack('S Z*', $PF_UNIX, $path)) or run_program();
my $resource = $ENV{OCF_RESOURCE_INSTANCE};
my $params = "\"quick\":true,\"name\":\"$tool\",\"words\":[" . join(',', map { hex_text($_) } @words) . ']';
$params .= ',"resource":' . hex_text($resource) if defined $resource && $resource ne '';
my $question = "{\"id\":1,\"method\":\"cluster-tool\",\"params\":{$params}}\n";
while ($question ne '') {
  my $sent = syswrite($node, $question);
  fail("The Systole node closed the connection: $!") unless defined $sent;
  substr($question, 0, $sent, '');
}

while (my $line = <$node>) {
  next if $line =~ /^\{"push"/;
  # The last two: a read-only user, and more arguments than the node accepts.
  run_program() if $line =~ /"error":\{"code":"(needs-process|not-allowed|request-invalid)"/;
  fail("The Systole node refused the request: $1") if $line =~ /"error":.*"message":"(.*)"/;
  my ($code) = $line =~ /"code":(\d+)/;
  my ($out) = $line =~ /"out":"([0-9a-f]*)"/;
  my ($err) = $line =~ /"err":"([0-9a-f]*)"/;
  next unless defined $code && defined $out && defined $err;
  print STDOUT (-t STDOUT ? escaped(pack('H*', $out)) : pack('H*', $out));
  print STDERR escaped(pack('H*', $err));
  exit $code;
}
fail('The Systole node closed the connection without a response.');
