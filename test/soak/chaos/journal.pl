#!/usr/bin/perl
# Stores each line that it receives, and then acknowledges it. Like a database, it finds the end of its file only once, so two instances overwrite each
# other's records. It listens on a socket in its own directory, which no partition hides from the client.

use strict;
use warnings;
use File::Basename;
use IO::Socket::UNIX;
use POSIX;

my $directory = dirname($0);
my $path = "$directory/journal-" . (uname())[1] . '.sock';

sysopen(my $file, "$directory/journal.data", O_WRONLY | O_CREAT) or die "journal.data: $!";
sysseek($file, 0, SEEK_END);
unlink($path);
my $listener = IO::Socket::UNIX->new(Local => $path, Listen => 8) or die "$path: $!";
$SIG{PIPE} = 'IGNORE';

while (1) {
  my $client = $listener->accept or next;
  my $record = <$client> // next;
  syswrite($file, $record) == length($record) or die "journal.data: $!";
  print $client $record;
}
