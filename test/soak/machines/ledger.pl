# The service of the soak: appends each line that it receives to a file, and acknowledges it once it is on the disk.
# It opens the file for each record and works on for a while after SIGTERM, so a file system that is unmounted too early shows as a file on the root
# file system. Perl, because every Debian has it and it starts quickly under emulation.

use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;

my ($address, $file) = @ARGV;
my $DRAIN_SECONDS = 10;

sub first_line {
  open(my $in, '<', $_[0]) or die "$_[0]: $!";
  chomp(my $line = <$in>);
  return $line;
}

sub append {
  open(my $out, '>>', $file) or die "$file: $!";
  print($out "$_[0]\n") && $out->flush && $out->sync && close($out) or die "$file: $!";
}

my $host = first_line('/proc/sys/kernel/hostname');
my $end;
$SIG{TERM} = sub { $end //= time + $DRAIN_SECONDS };
$SIG{PIPE} = 'IGNORE';
my $listener = IO::Socket::INET->new(LocalAddr => $address, Listen => 8, ReuseAddr => 1) or die "$address: $!";
my $sockets = IO::Select->new($listener);

# A crash can leave half a record.
append('');
until (defined $end && time >= $end) {
  for my $socket ($sockets->can_read(1)) {
    if ($socket == $listener) {
      $sockets->add(scalar $listener->accept);
    } elsif (defined(my $record = <$socket>)) {
      chomp $record;
      append($record);
      print $socket "$record $host\n";
    } else {
      $sockets->remove($socket);
    }
  }
}
append('stopped ' . first_line('/proc/sys/kernel/random/boot_id'));
